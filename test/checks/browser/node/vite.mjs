// Usage: node vite.mjs
// Runs Vite's development server with the vite.config.mjs in the current directory, and prints its port.
import { createServer } from 'vite';

const { httpServer } = await createServer();
// Vite's own listen would replace port 0 with 5173.
httpServer.listen(0, '127.0.0.1', () => console.log('port', httpServer.address().port));
