"""Servers that have been full for a while, and work of all sizes for them. See docs/development/campaign.md."""
