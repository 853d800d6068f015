"""What a plan says for its review: changed options without their secrets, and interruptions. No I/O."""
