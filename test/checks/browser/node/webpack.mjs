// Usage: node webpack.mjs URL
// Runs webpack-dev-server with its defaults as a proxy for the gateway at URL, and prints its port.
import webpack from 'webpack';
import DevServer from 'webpack-dev-server';

const proxy = [{ context: ['/auth', '/chat'], target: process.argv[2] }];
const compiler = webpack({ mode: 'development', entry: {} });
const devServer = new DevServer({ host: '127.0.0.1', port: 0, proxy }, compiler);
await devServer.start();
console.log('port', devServer.server.address().port);
