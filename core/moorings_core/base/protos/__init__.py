"""CRI, CSI, DRA and plugin-registration messages, written from the specifications' field numbers, and their generated modules.

Each .proto file has a generated module, such as `cri_pb2`. `services` lists gRPC methods, and `channels` connects to local programs.
"""
