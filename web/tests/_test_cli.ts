const CLI = new URL("../cli.ts", import.meta.url).href;

/** The import map that this test run was given has to be given on. */
export function command(args: string[]): Deno.Command {
  const map = new URL("../../import_map.json", import.meta.url).href;
  const usesNpm = import.meta.resolve("@std/path").startsWith("file:");
  return new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "--no-check",
      "--allow-net",
      "--allow-read",
      ...(args[0] === "crawl" || args[0] === "proxy" ? ["--allow-write"] : []),
      ...(usesNpm ? [`--import-map=${map}`] : []),
      CLI,
      ...args,
    ],
    env: { NO_COLOR: "1" },
    stdout: "piped",
    stderr: "piped",
  });
}
