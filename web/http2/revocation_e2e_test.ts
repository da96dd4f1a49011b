/** Chains with intermediates and their revocation lists, made by OpenSSL. */
import { assert, assertEquals } from "@std/assert";
import { succeeds } from "../../_internal/testing/programs.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Http2Client } from "./client.ts";
import { http2 } from "./server.ts";
import { serveTls } from "./tls_server.ts";

const SCRIPT = `set -e
issue() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $1.key -out $1.crt \\
    -subj /CN=$1 -set_serial $2 -addext basicConstraints=critical,CA:$3 \\
    \${4:+-CA $4.crt -CAkey $4.key}
}
revoke() {
  : > index
  printf '[ca]\\ndefault_ca=own\\n[own]\\ndatabase=index\\ndefault_md=sha256\\n' > ca.cnf
  openssl ca -config ca.cnf -cert $1.crt -keyfile $1.key -revoke $2.crt
  openssl ca -config ca.cnf -cert $1.crt -keyfile $1.key -gencrl -crldays 1 -out $1.crl
}
issue root 1 TRUE
issue good 2 TRUE root
issue revoked 3 TRUE root
issue ada 3 FALSE good
issue bob 4 FALSE revoked
issue cyd 5 FALSE good
revoke root revoked
revoke good cyd`;

const hasOpenSsl = succeeds("openssl", "version");

ifAllowed.test("serveTls() checks each certificate of a chain against its issuer's list", {
  ignore: !hasOpenSsl || Deno.build.os === "windows",
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const cwd = cleanup.adopt(
    await Deno.makeTempDir(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  const made = await new Deno.Command("sh", { args: ["-c", SCRIPT], cwd }).output();
  assert(made.success, new TextDecoder().decode(made.stderr));
  const read = (...names: string[]) =>
    names.map((name) => Deno.readTextFileSync(`${cwd}/${name}`)).join("");
  const { ca, ...own } = makeCertificates();

  async function admitted(authorities: string, lists: string): Promise<string[]> {
    await using server = await serveTls({
      port: 0,
      certificates: [own],
      clientCertificates: { authorities: [authorities], revocationLists: [lists] },
      http2: http2(),
    }, () => new Response(""));
    const names: string[] = [];
    for (const [name, issuer] of [["ada", "good"], ["bob", "revoked"], ["cyd", "good"]] as const) {
      const cert = read(`${name}.crt`, `${issuer}.crt`);
      const tls = { caCerts: [ca], cert, key: read(`${name}.key`) };
      try {
        await using client = await Http2Client.connect(`https://localhost:${server.port}`, { tls });
        await (await client.fetch("/")).text();
        names.push(name);
      } catch {
        // Refused.
      }
    }
    return names;
  }

  // Ada's serial number is that of the revoked intermediate, but from another issuer.
  assertEquals(await admitted(read("root.crt"), read("root.crl")), ["ada", "cyd"]);
  const bundle = read("root.crt", "good.crt", "revoked.crt");
  assertEquals(await admitted(bundle, read("root.crl", "good.crl")), ["ada"]);
});
