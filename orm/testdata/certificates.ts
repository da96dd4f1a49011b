import { run } from "./run.ts";

/** Makes an authority, a certificate for `localhost` and 127.0.0.1, and one for a client. */
export async function makeCertificates(
  folder: string,
  identity: Deno.CommandOptions,
): Promise<void> {
  const openssl = (...args: string[]) => run("openssl", args, { ...identity, cwd: folder });
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
  const authority = ["-days", "30", "-subj", "/CN=groundwork test authority"];
  await openssl("req", "-x509", ...key, ...authority, "-keyout", "ca.key", "-out", "ca.crt");
  await openssl("req", ...key, "-subj", "/CN=localhost", "-keyout", "server.key", "-out", "s.csr");
  await Deno.writeTextFile(`${folder}/s.ext`, "subjectAltName=DNS:localhost,IP:127.0.0.1\n");
  await openssl("req", ...key, "-subj", "/CN=gw_cert", "-keyout", "client.key", "-out", "c.csr");
  const signed = ["-CA", "ca.crt", "-CAkey", "ca.key", "-CAcreateserial", "-extfile", "s.ext"];
  await openssl("x509", "-req", "-in", "s.csr", ...signed, "-days", "30", "-out", "server.crt");
  await openssl("x509", "-req", "-in", "c.csr", ...signed, "-days", "30", "-out", "client.crt");
  await Deno.chmod(`${folder}/server.key`, 0o600);
}

/** The PEM text of a new authority and of its certificate for `localhost`; nothing without OpenSSL. */
export async function newCertificate(): Promise<
  { ca: string; cert: string; key: string } | undefined
> {
  const folder = await Deno.makeTempDir();
  const read = (name: string) => Deno.readTextFileSync(`${folder}/${name}`);
  try {
    await makeCertificates(folder, {});
    return { ca: read("ca.crt"), cert: read("server.crt"), key: read("server.key") };
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}
