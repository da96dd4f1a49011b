/**
 * The keeper is the parent of a replica's program, and outlives the node. It
 *
 * - starts the program only after a line on its input, which a node that dies first never sends;
 * - copies the output to files `0`, `1`, … of at most 4 MiB, of which it keeps the last 32, and creates `lost`
 *   if it cannot, so that the program never waits for the node or sees a full disk;
 * - writes the exit code over the start of the file `exit`, and ends the program's children.
 *
 * It is a shell script, which costs a few hundred kilobytes and a millisecond. On Windows it is this file.
 */
import { spawn } from "node:child_process";
import * as fs from "node:fs";
import process from "node:process";

const FILE_BYTES = 4 << 20, FILES = 32;

/**
 * Returns the script, whose arguments are the folder of its files and the command. `dd` passes on each read at once.
 * Shells drop variables with names such as `a.b`, so those come as the values of `carriers`. macOS hides a shell's
 * environment, so the run's mark is in the script too. A numbered file shows that the copying half ignores SIGTERM.
 */
export function keeperScript(mark: string, carriers: readonly string[]): string {
  const env = carriers.map((name) => ` "$${name}"`).join("");
  return `: ${mark}; trap : TERM; read -r _go || exit
{
  trap _stops=1 TERM
  (shift; exec ${env && `/usr/bin/env${env} `}"$@") </dev/null 2>&1
  echo $? 1<>"$1/exit"; exec >/dev/null; PATH=/usr/bin:/bin:$PATH
  set -- "$1"/[0-9]*
  [ "$_stops" ] || { [ ! -e "$1" ] || kill -TERM 0; sleep 1; kill -KILL 0; }
} | {
  trap '' TERM; PATH=/usr/bin:/bin:$PATH; n=0
  while :; do
    if dd bs=4096 count=${FILE_BYTES / 4_096} >>"$1/$n"; then
      [ -s "$1/$n" ] || break
      n=$((n + 1)); [ ! -e "$1/$((n - ${FILES}))" ] || rm -f "$1/$((n - ${FILES}))"
    else
      true >"$1/lost"
      [ -e "$1/$n" ] || [ $(dd bs=4096 count=1 | wc -c) -gt 0 ] || break
    fi
  done
  kill -KILL 0
}`;
}

function keep(folder: string, program: string, args: string[]): void {
  let number = 0, sizeBytes = 0;
  const write = (bytes: Uint8Array | string): void => {
    try {
      fs.appendFileSync(`${folder}/${number}`, bytes);
      if ((sizeBytes += bytes.length) < FILE_BYTES) return;
      sizeBytes = 0;
      fs.rmSync(`${folder}/${++number - FILES}`, { force: true });
    } catch {
      fs.writeFile(`${folder}/lost`, "", () => {});
    }
  };
  const end = (code: number): void => {
    fs.writeFileSync(`${folder}/exit`, `${code}\n`, { flag: "r+" });
    // Windows ends the children with the job object that the runtime has put them in.
    process.exit();
  };
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"], windowsHide: true });
  child.stdout?.on("data", write);
  child.stderr?.on("data", write);
  child.on("error", (error) => {
    write(`${error.message}\n`);
    end(127);
  });
  child.on("close", (code) => end(code ?? 1));
  // floor-ignore: this program imports nothing of the package. A child may hold the pipes open.
  child.on("exit", (code) => setTimeout(end, 1_000, code ?? 1));
}

if (import.meta.main) {
  const [_mark, folder, program, ...args] = process.argv.slice(2);
  process.stdin.once("data", () => keep(folder!, program!, args));
}
