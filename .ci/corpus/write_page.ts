/** Regenerates `docs/reference/differences.md`. */
import { fileURLToPath } from "node:url";
import { deno } from "../_project.ts";
import { PAGE, renderPage } from "./page.ts";

Deno.writeTextFileSync(PAGE, await renderPage());
Deno.exit(await deno(["fmt", "--quiet", fileURLToPath(PAGE)]) ? 0 : 1);
