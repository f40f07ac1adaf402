"""Objects in request and response bodies: media types, tables, and the validation of bodies."""
