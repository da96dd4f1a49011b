/** The programs `sh` and `bash`. */
import { FileError } from "../_files.ts";
import { isImageScript, type Process, type Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { EXIT_CODE, Failure, Interrupted } from "../errors.ts";
import { Shell } from "./interpreter.ts";
import { applyOptions } from "./options.ts";
import { parseScript } from "./parser.ts";
import { Scope } from "./scope.ts";

/** Every container has these, and its scripts use them under `set -u`. */
const CONTAINER_VARIABLES = {
  HOME: "/root",
  HOSTNAME: "localhost",
  PATH: "/usr/local/bin:/usr/bin:/bin",
};

/** Runs each command as soon as its lines are complete. A command that fails does not end the shell. */
async function interact(shell: Shell, { stdin, stderr, signal }: Process): Promise<number> {
  for (let text = "";;) {
    await stderr.write(text === "" ? "# " : "> ");
    try {
      const line = await stdin.readLine();
      if (line === undefined) return shell.scope.status;
      text += line;
      if (await shell.runTyped(text)) text = "";
    } catch (error) {
      if (!(error instanceof Interrupted) || signal.aborted) throw error;
      text = "";
      shell.scope.status = EXIT_CODE.interrupted;
      await stderr.write("\n");
    }
  }
}

/** As in a real shell, a CR belongs to its line's last word. The errors that follow do not show it. */
async function runFile(shell: Shell, { files }: Process, path: string): Promise<number> {
  const text = decode(files.read(path));
  if (!text.includes("\r\n")) return await shell.main(parseScript(text));

  const advice = `${path} has CRLF line endings. Save it with LF.`;
  let code: number;
  try {
    code = await shell.main(parseScript(text));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw new Failure(`${error.message}; ${advice}`, error.exitCode);
  }
  if (code !== 0) throw new Failure(advice, code);
  return code;
}

export const sh: Program = async (process) => {
  const scope = new Scope(process.files, process.env);
  if (process.isDryRun || process.activity) {
    for (const [name, value] of Object.entries(CONTAINER_VARIABLES)) {
      scope.set(name, scope.get(name) ?? value);
    }
  }

  const { rest, letters } = applyOptions(process.args, scope.options, "cils");
  scope.name = process.name;
  if (process.name !== "bash" && !process.guest.isAlpine) {
    scope.options.add("inherit_errexit").add("xpg_echo");
  }
  const shell = new Shell(process, scope);

  if (letters.includes("c")) {
    const [text, name = process.name, ...args] = rest;
    if (text === undefined) throw new Failure("-c: option requires an argument", EXIT_CODE.usage);
    scope.name = name;
    scope.positional = args;
    return await shell.main(parseScript(text));
  }

  const path = letters.includes("s") ? undefined : rest.shift();
  scope.positional = rest;
  if (path === undefined) {
    if (process.stdin.isTerminal) return await shell.live(() => interact(shell, process));
    return await shell.main(parseScript(decode(await process.stdin.readAll())));
  }
  if (isImageScript(process, path)) return await process.spawn([path, ...rest]);
  if (!process.files.stat(path)) {
    throw new Failure(new FileError(path, "ENOENT").message, EXIT_CODE.notFound);
  }
  scope.name = path;
  scope.set("BASH_SOURCE", path);
  return await runFile(shell, process, path);
};
