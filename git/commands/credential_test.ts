import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { compare, FORKED } from "../tests/_test_compare.ts";
import { maskErrors } from "../tests/_test_prose.ts";
import { HAVE_GIT } from "../tests/_test_support.ts";

const suffix = HAVE_GIT ? "" : " (ignored: git is not installed)";

async function run(
  command: string[],
  home: string,
  input: string,
): Promise<{ code: number; out: string; err: string }> {
  const child = new Deno.Command(command[0]!, {
    args: command.slice(1),
    cwd: home,
    env: { HOME: home, GIT_CONFIG_NOSYSTEM: "1", GIT_TERMINAL_PROMPT: "0", GIT_ASKPASS: "" },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(input));
  await writer.close();
  const { code, stdout, stderr } = await child.output();
  const text = new TextDecoder();
  return { code, out: text.decode(stdout), err: text.decode(stderr) };
}

const REAL = ["git"];
const OURS = [
  Deno.execPath(),
  "run",
  "-A",
  "--no-check",
  "--quiet",
  ...STD_FLAGS,
  new URL("../cli.ts", import.meta.url).href,
];
const SECRET = "protocol=https\nhost=h.example:8080\nusername=me@x\npassword=a:b/c d!\n";

Deno.test({
  name: `\`git credential\` fills in, keeps and forgets as real git does (e2e)${suffix}`,
  ignore: !HAVE_GIT,
  async fn() {
    const homes = await Promise.all([Deno.makeTempDir(), Deno.makeTempDir()]);
    try {
      const both = async (args: string[], input: string): Promise<string> => {
        const [theirs, ours] = await Promise.all([
          run([...REAL, ...args], homes[0]!, input),
          run([...OURS, ...args], homes[1]!, input),
        ]);
        assertEquals([ours.code, ours.out], [theirs.code, theirs.out], args.join(" "));
        assertEquals(maskErrors(ours.err), maskErrors(theirs.err));
        return ours.out;
      };
      const kept = (i: number): Promise<string> =>
        Deno.readTextFile(`${homes[i]}/.git-credentials`);
      await both(["credential-store", "store"], SECRET);
      assertEquals(await kept(1), await kept(0));
      assertEquals(
        await both(["credential-store", "get"], "protocol=https\nhost=h.example:8080\n"),
        "username=me@x\npassword=a:b/c d!\n",
      );
      const helper = ["-c", "credential.helper=!f() { echo username=u; echo password=p; }; f"];
      assertEquals(
        await both([...helper, "credential", "fill"], "url=https://h.example/some/path\n"),
        "protocol=https\nhost=h.example\nusername=u\npassword=p\n",
      );
      await both(["-c", "credential.helper=", "credential", "fill"], "protocol=https\nhost=h\n");
      await both(["credential", "fill"], "host=h\n");
      await both(["credential-store", "erase"], SECRET);
      assertEquals(await kept(1), "");
    } finally {
      for (const home of homes) await Deno.remove(home, { recursive: true });
    }
  },
});

const FOREIGN = { GIT_TEST_ASSUME_DIFFERENT_OWNER: "1" };

compare("`safe.directory` covers a repository that is listed or cloned", [
  FORKED,
  ...[
    "ls-remote r",
    "clone -q r copy",
    "clone -q --no-local r copy",
    "upload-pack --advertise-refs r",
  ].map((run) => ({ run, in: ".", env: FOREIGN, code: 128 })),
  "sh ls ..",
], { err: false });

compare("a carriage return in a URL does not reach a credential helper", [
  "sh git init -q; git config credential.useHttpPath true; git config credential.helper '!cat >>asked; echo username=u; echo password=p; :'",
  ...["a%0db@127.0.0.1/x", "a%0ab@127.0.0.1/x", "127.0.0.1/x%0dy", "127.0.0.1%0d/x"].map((url) => ({
    run: `credential fill <<< url=https://${url}\n`,
    code: 128,
  })),
  "sh cat asked | tr -dc '\\r'",
  { run: "credential fill <<< url=https://127.0.0.1/x%20y\n", code: 0 },
  "sh grep y$ asked",
], { err: false });
