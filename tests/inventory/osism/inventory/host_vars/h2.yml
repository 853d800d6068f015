number: 22
