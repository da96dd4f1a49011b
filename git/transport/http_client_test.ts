import { assertEquals, assertStringIncludes } from "@std/assert";
import { readTextIfAny, temporaryDirectory } from "../_files.ts";
import { runChild, shellCommand } from "../_program.ts";
import { isInstalled } from "../_test_compare.ts";
import { ENV } from "../_test_support.ts";
import { runCommand } from "../commands/main.ts";
import { Repository } from "../repository.ts";
import { createGitHost } from "./host.ts";

Deno.test({
  name: `a certificate is checked unless a setting or variable says otherwise${
    isInstalled("openssl") ? "" : " (ignored: openssl is not installed)"
  }`,
  ignore: !isInstalled("openssl"),
  async fn() {
    using root = temporaryDirectory();
    const request = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256";
    runChild(
      shellCommand(
        `${request} -subj /CN=ca -keyout ca.key -out ca; ${request} -subj /CN=host -keyout key -out cert -CA ca -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE`,
      ),
      { cwd: root.path, stderr: "capture" },
    );
    Repository.init(`${root.path}/r`, { bare: true, fsync: false }).close();
    await using server = Deno.serve({
      hostname: "127.0.0.1",
      port: 0,
      onListen() {},
      cert: readTextIfAny(`${root.path}/cert`)!,
      key: readTextIfAny(`${root.path}/key`)!,
    }, createGitHost({ root: root.path }));
    const list = async (env: Record<string, string>, ...args: string[]) =>
      (await runCommand([...args, "ls-remote", `https://127.0.0.1:${server.addr.port}/r`], {
        cwd: root.path,
        env: { ...ENV, ...env },
      })).err;
    assertEquals(await list({ GIT_SSL_NO_VERIFY: "1" }), "");
    assertEquals(await list({}, "-c", "http.sslVerify=false"), "");
    assertEquals(await list({ GIT_SSL_CAINFO: "ca" }), "");
    assertStringIncludes(await list({}), "unable to access");
  },
});
