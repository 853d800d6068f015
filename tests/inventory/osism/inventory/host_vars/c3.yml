number: 13
