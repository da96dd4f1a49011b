/**
 * Runs the install check with the source of `@std` in place of its npm build, where JSR is out of reach.
 * The first argument is a checkout of denoland/std, and the others are those of `install-check`.
 */
import { resolve } from "@std/path";
import { ROOT } from "../_project.ts";
import { REAL_STD_VARIABLE, realStdPackages } from "../build/real_std.ts";
import { serveRegistry } from "../build/registry.ts";

const [checkout, ...args] = Deno.args;
if (checkout === undefined) {
  console.error("Name a checkout of denoland/std.");
  Deno.exit(2);
}

let requests = 0;
const registry = serveRegistry(realStdPackages(checkout), () => requests++);
const { code } = await new Deno.Command(Deno.execPath(), {
  args: ["task", "install-check", ...args],
  cwd: ROOT,
  env: {
    JSR_URL: `http://127.0.0.1:${registry.addr.port}`,
    [REAL_STD_VARIABLE]: resolve(checkout),
  },
}).spawn().status;

console.log(`${requests} files of @std came from ${checkout}`);
Deno.exit(requests === 0 ? 1 : code);
