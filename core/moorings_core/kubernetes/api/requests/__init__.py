"""What a request asks: its resource and verb (`request_info`), its user and options (`context`), and its errors (`status_errors`)."""
