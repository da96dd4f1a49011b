import { concat } from "@std/bytes";
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";
import { temporaryDirectory } from "../_files.ts";
import { ENV, ourGitHere } from "../tests/_test_support.ts";
import { Git } from "../git.ts";
import { createGitHost } from "./host.ts";
import { DELIMITER, FLUSH, packet } from "./pkt_line.ts";

const SECRET = "refs/heads/secret";
/** Each symbolic ref with its target. `refs/heads/middle` is hidden itself, and its target is not. */
const LINKS = {
  "HEAD": SECRET,
  "refs/heads/alias": SECRET,
  "refs/heads/far": "refs/heads/alias",
  "refs/tags/link": SECRET,
  "refs/heads/unborn": `${SECRET}/new`,
  "refs/heads/middle": "refs/heads/main",
  "refs/heads/through": "refs/heads/middle",
};
const HIDDEN = [SECRET, "refs/heads/middle"];

async function hosted(root: string, by: "callback" | "setting") {
  const options = { env: ENV, bare: true, initialBranch: "main" };
  const git = await Git.init(`${root}/a.git`, options);
  const shown = await git.commitFiles("shown", { a: "shown" });
  const secret = await git.commitFiles("secret", { b: "secret" }, { branch: "secret" });
  for (const [name, target] of Object.entries(LINKS)) await git.run(["symbolic-ref", name, target]);
  await git.run(["symbolic-ref", "refs/heads/open", "refs/heads/main"]);
  await git.setConfig("uploadpack.allowRefInWant", true);

  if (by === "setting") await git.setConfig("transfer.hideRefs", HIDDEN);
  const hideRef = (_: string, name: string) => HIDDEN.some((start) => name.startsWith(start));
  const host = createGitHost({ root, authorize: () => true, ...by === "callback" && { hideRef } });
  return { git, shown, secret, host };
}

for (const by of ["callback", "setting"] as const) {
  ifAllowed.test(`a ref that a ${by} hides stays hidden behind symbolic refs`, async () => {
    using root = temporaryDirectory();
    const { git, shown, secret, host } = await hosted(root.path, by);
    await using server = serve({ hostname: "127.0.0.1", port: 0 }, host);
    const url = `http://127.0.0.1:${server.addr.port}/a.git`;

    for (const version of [0, 1, 2]) {
      const run = (cwd: string, ...args: string[]) =>
        ourGitHere(cwd, "-c", `protocol.version=${version}`, ...args);
      const { code, out, err } = await run(root.path, "ls-remote", "--symref", url);
      assertEquals(code, 0, err);
      assertEquals(
        out.split("\n").filter((line) => line !== "ref: refs/heads/main\trefs/heads/open"),
        [`${shown}\trefs/heads/main`, `${shown}\trefs/heads/open`, ""],
      );

      const copy = `${root.path}/copy${version}`;
      assertEquals((await run(root.path, "clone", "--mirror", url, copy)).code, 0);
      assertEquals((await run(copy, "cat-file", "-e", secret)).code, 1);
      assert((await run(copy, "fetch", "--shallow-exclude=alias", url, "main")).code !== 0);

      for (const name of Object.keys(LINKS).filter((name) => name !== "HEAD")) {
        const { err } = await run(copy, "push", url, `+main:${name}`);
        assertStringIncludes(err, "deny updating a hidden ref", name);
      }
      assertEquals(await git.resolve(SECRET), secret);
    }
  });

  ifAllowed.test(`a client cannot ask for a ref that a ${by} hides by a symbolic name`, async () => {
    using root = temporaryDirectory();
    const { git, secret, host } = await hosted(root.path, by);
    const post = async (service: string, lines: Uint8Array[]) => {
      const response = await host(
        new Request(`http://localhost/a.git/${service}`, {
          method: "POST",
          headers: {
            "content-type": `application/x-${service}-request`,
            "git-protocol": "version=2",
          },
          body: new Uint8Array(concat([...lines, FLUSH])),
        }),
      );
      return await response.text();
    };

    for (const name of Object.keys(LINKS)) {
      const wish = [packet("command=fetch\n"), DELIMITER, packet(`want-ref ${name}\n`)];
      assertStringIncludes(await post("git-upload-pack", wish), `There is no ref '${name}'`);

      const deletion = packet(`${secret} ${"0".repeat(40)} ${name}\0report-status\n`);
      assertStringIncludes(await post("git-receive-pack", [deletion]), "deleting a hidden ref");
    }
    assertEquals(await git.resolve(SECRET), secret);
  });
}
