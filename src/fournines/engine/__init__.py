"""Compile, observe, plan, apply and verify."""
