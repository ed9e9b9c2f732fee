package text

// Version identifies the words that Fold and Next produce, which indexes store. Increase it when
// their output changes. Changes to matching and to dictionary keys do not affect it.
const Version = 1
