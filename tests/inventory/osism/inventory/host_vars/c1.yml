number: 11
