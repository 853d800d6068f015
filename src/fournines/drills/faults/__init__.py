"""The kinds of fault, how each is injected and reverted, and how its effect is confirmed."""
