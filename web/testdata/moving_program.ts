/** Opens things by relative paths, changes its directory, and prints what they give then. */
import { loadTemplates, serve, staticFiles } from "../mod.ts";

Deno.mkdirSync("elsewhere");
Deno.writeTextFileSync("a.txt", "file");
Deno.writeTextFileSync("a.html", "\ufeffä");
const files = staticFiles({ root: "." });
const templates = loadTemplates(".", { reload: true });
const server = Deno.build.os === "windows"
  ? undefined
  : serve({ path: "socket" }, () => new Response());
Deno.chdir("elsewhere");
await server?.close();
console.log(await (await files(new Request("http://localhost/a.txt"))).text());
console.log(templates.render("a.html", {}));
console.log([...Deno.readDirSync("..")].map(({ name }) => name).sort().join());
