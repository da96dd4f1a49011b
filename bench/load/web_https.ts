/** HTTP/1.1 over TLS under wrk, with 32 connections: a certificate as text and in files, beside `Deno.serve`. */
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { runWrk, startSubject, type Subject } from "./_load.ts";
import { compare, OURS } from "./_rounds.ts";

using folder = temporaryFolder();
const { cert, key } = makeCertificates();
const [certFile, keyFile] = [`${folder.path}/cert.pem`, `${folder.path}/key.pem`];
Deno.writeTextFileSync(certFile, cert);
Deno.writeTextFileSync(keyFile, key);

const servers = new Map<string, Subject>();
try {
  for (
    const [name, kind] of [[OURS, "text"], ["with certFile", "files"], ["Deno.serve", "Deno.serve"]]
  ) {
    servers.set(name!, await startSubject("_https_server.ts", kind!, certFile, keyFile));
  }
  for (const [size, path] of [["13 B", "/"], ["100 KiB", "/large"]]) {
    const load = async (port: number) =>
      (await runWrk(`https://127.0.0.1:${port}${path}`, { connections: 32, seconds: 1 })).requests;
    await compare(`HTTPS, ${size}`, "requests", servers, load);
  }
} finally {
  for (const server of servers.values()) await server.stop();
}
