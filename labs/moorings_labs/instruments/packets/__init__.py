"""Crafted packets: read from text, completed for their source, sent, and matched with answers. Imports scapy."""
