number: 12
