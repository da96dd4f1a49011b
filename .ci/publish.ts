/**
 * Runs `deno publish --dry-run`. Where the JSR registry can't be reached, in a copy of the tree
 * whose `links` name the typed facades, since `deno publish` takes no import map.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { dirname, join } from "@std/path";
import { deno, listFiles, readConfig, ROOT } from "./_project.ts";
import { facadePackages } from "./_registry.ts";

/** Without the type check, which is a step of its own; slow types are still refused. */
const DRY_RUN = ["publish", "--dry-run", "--no-check", "--allow-dirty", "--quiet"];

/** Writes one linkable package a facade and returns their folders. */
function writeFacades(folder: string): string[] {
  return facadePackages().map(({ files, ...description }) => {
    const packageFolder = join(folder, description.name);
    for (const [path, text] of new Map(files).set("deno.json", JSON.stringify(description))) {
      Deno.mkdirSync(dirname(join(packageFolder, path)), { recursive: true });
      Deno.writeTextFileSync(join(packageFolder, path), text);
    }
    return packageFolder;
  });
}

async function publishCopy(): Promise<boolean> {
  const folder = Deno.makeTempDirSync({ prefix: "groundwork-publish-" });
  try {
    const copy = join(folder, "package");
    for (const path of listFiles()) {
      Deno.mkdirSync(dirname(join(copy, path)), { recursive: true });
      Deno.copyFileSync(join(ROOT, path), join(copy, path));
    }
    const links = writeFacades(join(folder, "links"));
    Deno.writeTextFileSync(
      join(copy, "deno.json"),
      JSON.stringify({ ...readConfig(), links }),
    );
    return await deno(DRY_RUN, { cwd: copy });
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

if (import.meta.main) {
  const reachable = Deno.args.length === 0;
  const success = reachable ? await deno(DRY_RUN) : await publishCopy();
  Deno.exit(success ? 0 : 1);
}
