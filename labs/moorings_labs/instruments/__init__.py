"""What tests measure a lab with: captures/, crafted packets/ and loads/.

Captures and loads run in a process of their own (`worker`), so that a busy test neither slows them nor leaves them behind.
"""
