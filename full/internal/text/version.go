package text

// Version identifies the output of Fold and Next. Indexes store the words that these functions
// produce, so increase Version when that output changes. Changes to matching and to dictionary keys
// need no new version.
const Version = 1
