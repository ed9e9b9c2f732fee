package bucket

import _ "dongne/internal/unixonly" // this package needs the file locks of Unix
