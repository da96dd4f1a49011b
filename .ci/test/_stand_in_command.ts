/**
 * Lets the end-to-end tests run the command lines of the npm package on Node.js or Bun. They start
 * `deno run … cli.ts`, so they are given a stand-in for Deno's executable.
 */
import { join, resolve } from "@std/path";
import { findProgram } from "../../_internal/testing/programs.ts";
import { shellWord } from "../../cloud/stack/shell_word.ts";
import { ROOT } from "../_project.ts";

/**
 * Writes the stand-in, a shell script that passes all other calls on to Deno, and returns its path. It
 * also passes on a call that limits permissions or the heap, since Node.js would run it without that.
 *
 * @param runtime The executable of Node.js or Bun.
 * @param root The unpacked package.
 */
export function writeStandIn(folder: string, runtime: string, root: string): string {
  const path = join(folder, "deno");
  const script = `#!/bin/sh
clone=${shellWord(ROOT)}
package=${shellWord(resolve(root))}
runtime=${shellWord(findProgram(runtime) ?? runtime)}
entry=
count=0
permissions=
if [ "$1" = run ]; then
  for word; do
    count=$((count + 1))
    case $word in
      -A | --allow-all) permissions=all ;;
      --v8-flags* | --preload* | --deny-*) break ;;
      run | -*) ;;
      *) entry=\${word#file://} && break ;;
    esac
  done
fi
[ "$permissions" = all ] || entry=
entry=\${entry#"$clone"}
# With this variable, a test stands for the parent that starts the export "cli" on Deno.
[ "$entry" = cloud/groundwork.ts ] && [ -n "$GROUNDWORK_COMMAND" ] && entry=export
case $entry in
  export)
    shift $count
    exec "$runtime" "$package/cloud/groundwork.js" "$@" ;;
  /* | */testdata/* | cloud/container/* | cloud/platform/*) ;;
  cloud/groundwork.ts | cloud/cli.ts)
    shift $count
    export GROUNDWORK_COMMAND="\${GROUNDWORK_COMMAND:-deno task groundwork}"
    exec "$runtime" "$package/cloud/_bin.cjs" "$@" ;;
  */cli.ts)
    shift $count
    exec "$runtime" "$package/\${entry%.ts}.js" "$@" ;;
esac
exec ${shellWord(Deno.execPath())} "$@"
`;
  Deno.writeTextFileSync(path, script, { mode: 0o755 });
  return path;
}
