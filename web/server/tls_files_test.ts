// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { ListenError, serve } from "./http1.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import type { LogEntry } from "../../_internal/log.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { CertificateError } from "./mod.ts";

const [first, second] = [makeCertificates(2), makeCertificates(2)];

ifAllowed.test({
  name:
    "`serve()` reads changed certificates again, and keeps the old one while the new one is bad",
  async fn() {
    const folder = await Deno.makeTempDir();
    const files = { certFile: join(folder, "cert.pem"), keyFile: join(folder, "key.pem") };
    const write = async (cert: string, key: string) => {
      // Size and time stay the same, as when files are overwritten within one step of the clock.
      for (const [path, text] of [[files.certFile, cert], [files.keyFile, key]]) {
        await Deno.writeTextFile(path, text.padEnd(8_000, "\n"));
        Deno.utimeSync(path, 1_000, 1_000);
      }
    };
    await write(first.cert, first.key);
    const entries: LogEntry[] = [];
    const log = (entry: LogEntry) => void entries.push(entry);
    await using server = serve({ port: 0, tls: files, log }, () => new Response("secret"));
    const ask = async (ca: string): Promise<string> => {
      using client = Deno.createHttpClient({ caCerts: [ca] });
      const headers = { connection: "close" };
      const response = await fetch(`https://localhost:${server.addr.port}/`, { client, headers });
      return await response.text();
    };
    const isRefused = (ca: string) => ask(ca).then(() => false, () => true);
    assertEquals([await ask(first.ca), await isRefused(second.ca)], ["secret", true]);
    // Its certificate is two days good.
    assertEquals(entries.map(({ message }) => message), ["the certificate expires soon"]);

    await write(second.cert, first.key);
    await server.reloadCertificate();
    assertEquals([await ask(first.ca), entries.at(-1)?.message], [
      "secret",
      "the changed certificate is not used",
    ]);
    await write(second.cert, second.key);
    await server.reloadCertificate();
    assertEquals([await ask(second.ca), await isRefused(first.ca)], ["secret", true]);
    await Deno.remove(folder, { recursive: true });
  },
});

ifAllowed.test("`serve()` loses no waiting connection when it changes its certificate", async () => {
  using folder = temporaryFolder();
  const file = join(folder.path, "site.pem");
  Deno.writeTextFileSync(file, first.cert + first.key);
  const tls = { certFile: file, keyFile: file };
  const respond = () => new Response("");
  await using server = serve({ port: 0, hostname: "localhost", tls, log() {} }, respond);
  const { hostname, port } = server;
  const shake = async (): Promise<string> => {
    const conn = await Deno.connect({ hostname, port });
    const caCerts = [first.ca, second.ca];
    using secured = await Deno.startTls(conn, { hostname: "localhost", caCerts });
    await secured.handshake();
    return "secured";
  };
  for (const { cert, key } of [second, first, second]) {
    Deno.writeTextFileSync(file, cert + key);
    const waiting = Array.from({ length: 8 }, shake);
    await server.reloadCertificate();
    assertEquals(await Promise.all(waiting), Array(8).fill("secured"));
  }
  const again = () => serve({ port, hostname, tls, log() {} }, respond);
  assertEquals(assertThrows(again, ListenError).code, "in_use");
});

ifAllowed.test({
  name: "`CertificateError` names the file that cannot be used",
  async fn() {
    const folder = await Deno.makeTempDir();
    const file = async (name: string, text: string) => {
      await Deno.writeTextFile(join(folder, name), text);
      return join(folder, name);
    };
    const cert = await file("cert.pem", first.cert);
    const key = await file("key.pem", first.key);
    const other = await file("other.pem", second.key);
    const text = await file("text.pem", "text");
    const cases: [string, string, string, string][] = [
      [cert, join(folder, "none.pem"), "not_readable", "none.pem"],
      [text, key, "invalid", "text.pem"],
      [cert, text, "invalid", "text.pem"],
      [cert, other, "key_mismatch", "other.pem"],
    ];
    for (const [certFile, keyFile, code, name] of cases) {
      const start = () => serve({ port: 0, tls: { certFile, keyFile } }, () => new Response(""));
      assertEquals(assertThrows(start, CertificateError, name).code, code);
    }
    await Deno.remove(folder, { recursive: true });
  },
});
