// http-proxy-3 as a subject of `web_proxy.ts`, from the packages in a folder; prints its port.
import { Agent, createServer } from "node:http";
import { createRequire } from "node:module";
import process from "node:process";

const [folder, upstream] = process.argv.slice(2);
const { createProxyServer } = await import(createRequire(`${folder}/`).resolve("http-proxy-3"));
const proxy = createProxyServer({
  target: `http://${upstream}`,
  agent: new Agent({ keepAlive: true }),
  xfwd: true,
});
const server = createServer((request, response) => proxy.web(request, response));
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
