"""Crafted packets: read from text, completed for their source, sent, and matched with answers. Imports scapy.

Start at `sending`. `notation` parses the text, `addressing` completes the packet, and `exchange` sends it and matches the answers.
"""
