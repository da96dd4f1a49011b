/** The variables by which a run reaches the processes of its command. */

/** Has the name of the worker to which a process belongs. */
export const WORKER_VARIABLE = "GROUNDWORK_WORKER";
/** Has the ID of the process of a runner whose settings are lifted. */
export const RUNNER_VARIABLE = "GROUNDWORK_RUNNER";

/** Is set for a worker of Vitest that may get further files. */
export const KEPT_VARIABLE = "GROUNDWORK_KEPT";

/** Has the descriptors of the services that several processes use. */
export const SERVICES_VARIABLE = "GROUNDWORK_TEST_SERVICES";
/** Has those of one project of a run, which come before the others. */
export const PROJECT_VARIABLE = "GROUNDWORK_TEST_PROJECT_SERVICES";

/** The variable that names the folder of the pipes, in a run that has no sockets. */
export const PIPES_VARIABLE = "GROUNDWORK_PIPES";

/** The file beside the detours that has the variables of the run. */
export const VARIABLES_FILE = "variables.json";

/** Matches the name of a variable that Deno itself or the system's libraries read. */
export const NATIVE_VARIABLE =
  /(?:TZ|HOME|USERPROFILE|PATH|TMPDIR|TE?MP|LANG|NO_COLOR|(?:HTTPS?|ALL|NO)_PROXY|(?:https?|all|no)_proxy|(?:DENO|NODE|SSL|LC|XDG)_(?!ENV\b)\w+)/;

const PERMISSION_FLAG = /^--(?:experimental-)?permission$/;

/** Tells whether a text, such as a line for a shell, has the flag of the permission model. */
export function mentionsPermission(text: string): boolean {
  return text.split(/[^\w-]+/).some((word) => PERMISSION_FLAG.test(word));
}

/** Tells whether Node.js's arguments or options turn the permission model on. */
export function isRestricted(args: readonly string[], nodeOptions = ""): boolean {
  // What follows the first other word may belong to the script.
  const end = args.findIndex((arg) => arg === "--" || !/^-/.test(arg));
  const flags = [...nodeOptions.split(" "), ...end < 0 ? args : args.slice(0, end)];
  return flags.some((flag) => PERMISSION_FLAG.test(flag));
}

/** Returns the words of `NODE_OPTIONS` that load a script. Deno ignores the form with an equals sign. */
export function requireOptionOf(script: string): string {
  // Some tools take the variable apart carelessly, so only a path that needs quotes has them.
  const path = globalThis.process.platform === "win32" ? script.replaceAll("\\", "/") : script;
  return `--require ${/^[\w./:~+-]+$/.test(path) ? path : JSON.stringify(path)}`;
}

/** Puts the preload first in `NODE_OPTIONS`, so that it redirects other preloads' connections. */
export function withPreload(nodeOptions: string | undefined, nodeOption: string): string {
  if (nodeOptions?.includes(nodeOption)) return nodeOptions;
  return `${nodeOption} ${nodeOptions ?? ""}`.trimEnd();
}

/** Returns the file, beside a table of detours, that exists once a free port has been redirected, or a port refused. */
export function markOf(table: string, port: number): string {
  return `${table}.followed.${port}`;
}

/** Returns the file with the name of a program that was not started, since it could reach a port. */
export function programMarkOf(table: string, port: number): string {
  return `${table}.program.${port}`;
}
