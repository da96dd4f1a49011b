import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { readTextIfAny, temporaryDirectory, writeFile } from "../_files.ts";
import { runChild, shellCommand } from "../system/program.ts";
import { ENV } from "../tests/_test_support.ts";
import { runCommand } from "../commands/main.ts";
import { Repository } from "../repository.ts";
import { accessRules } from "./access_rules.ts";
import { createGitHost } from "./host.ts";

const ignore = !isInstalled("openssl") || !isInstalled("git");

ifAllowed.test({
  name: `certificates and \`.netrc\` count as in git${
    ignore ? " (ignored: git or openssl is not installed)" : ""
  }`,
  ignore,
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
    }, createGitHost({ root: root.path, authorize: accessRules("ada s3cret read *") }));
    writeFile(`${root.path}/.netrc`, "machine 127.0.0.1 login ada password s3cret\n");
    const cases: [env: Record<string, string>, options: string[], code: number][] = [
      [{ GIT_SSL_NO_VERIFY: "1" }, [], 0],
      [{}, ["-c", "http.sslVerify=false"], 0],
      [{ GIT_SSL_CAINFO: "ca" }, [], 0],
      [{ GIT_SSL_CAINFO: "ca", HOME: `${root.path}/r` }, [], 128],
      [{}, [], 128],
    ];
    for (const [variables, options, code] of cases) {
      const args = [...options, "ls-remote", `https://127.0.0.1:${server.addr.port}/r`];
      const settings = {
        cwd: root.path,
        env: { ...ENV, PATH: Deno.env.get("PATH")!, HOME: root.path, ...variables },
      };
      const real = await new Deno.Command("git", { ...settings, args, clearEnv: true }).output();
      const ours = await runCommand(args, settings);
      assertEquals(
        [real.code, ours.code],
        [code, code],
        `${JSON.stringify(variables)} ${ours.err}`,
      );
    }
  },
});
