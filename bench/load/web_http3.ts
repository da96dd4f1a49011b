/** The HTTP/3 server beside Caddy, each sent 20,000 requests on one connection by `gtlsclient`. */
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { gtlsclient, startCaddy } from "../../web/http3/_test_peers.ts";
import { startSubject, type Subject } from "./_load.ts";
import { compare, OURS } from "./_rounds.ts";

const REQUESTS = 20_000;

const { cert, key } = makeCertificates();
using folder = temporaryFolder();
await using caddy = await startCaddy(folder.path, { cert, key }, 'respond "Hello, World!"');
const ours = await startSubject("_http3_server.ts", JSON.stringify({ cert, key }));
try {
  const servers = new Map<string, Subject>([[OURS, ours]]);
  servers.set("Caddy", { ...caddy, stop: async () => {} });
  for (const [name, { port }] of servers) {
    const answered = (await gtlsclient(port, "/", "-n200")).match(/\[:status: 200\]/g);
    if (answered?.length !== 200) throw new Error(`${name} does not answer every request`);
  }
  await compare("HTTP/3 small responses", "requests", servers, async (port) => {
    // When it is quiet, it prints only errors.
    const log = await gtlsclient(port, "/", "-q", `-n${REQUESTS}`);
    if (log !== "") throw new Error(`gtlsclient met errors:\n${log}`);
    return REQUESTS;
  });
} finally {
  await ours.stop();
}
