number: 23
