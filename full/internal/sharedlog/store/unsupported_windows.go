package store

import _ "dongne/full/internal/unixonly" // this package needs the file locks of Unix
