number: 21
