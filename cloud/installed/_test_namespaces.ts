/** Tests that use the usual ports, sockets and shared memory of servers, and so must not see this machine's. */
import { runTestAgain } from "../../_internal/testing/deno.ts";
import { succeeds } from "../../_internal/testing/programs.ts";
import { needing } from "./_test_programs.ts";

/** Is set in the namespaces, to the program with which the test outside would start command lines. */
const INSIDE = "GROUNDWORK_OWN_NAMESPACES";
/** The folders of /tmp stay within reach, and its sockets do not. The shell stays to reap orphans. */
const SET_UP = `ip link set lo up
mount -t tmpfs shm /dev/shm
mount -t tmpfs run /run
test /var/run -ef /run
mkdir /run/postgresql /run/redis /run/outer
mount --rbind /tmp /run/outer
mount -t tmpfs tmp /tmp
ln -s -t /tmp /run/outer/*/
"$@" || exit`;
/** A user namespace has only one user, and PostgreSQL does not run as root. */
const UNSHARE = [
  "--net",
  "--mount",
  "--ipc",
  "--pid",
  "--kill-child",
  "--mount-proc",
  "sh",
  "-ec",
  SET_UP,
  "sh",
];

/** Tells whether this user may make the namespaces. */
export function canIsolate(): boolean {
  return succeeds("unshare", ...UNSHARE, "true");
}

/**
 * Defines a test of the installed programs, which starts its file again in namespaces of its own.
 *
 * @param prepare Does what needs the network, and returns variables for the test.
 * @param repeat Stays outside, and starts the test any number of times, with further variables.
 */
export function testInNamespaces(
  title: string,
  run: (t: Deno.TestContext) => Promise<void>,
  prepare?: () => Promise<Record<string, string>>,
  repeat = (enter: (env: Record<string, string>) => Promise<void>): Promise<void> => enter({}),
): void {
  const executable = Deno.env.get(INSIDE);
  if (executable !== undefined) {
    Object.assign(Deno, { execPath: () => executable });
    return Deno.test(title, run);
  }

  const isPossible = canIsolate();
  const { name, ignore } = needing(
    ["postgres", "redis"],
    isPossible ? title : `${title} (needs root, unshare and ip)`,
  );
  Deno.test(name, { ignore: ignore || !isPossible }, async () => {
    const env = { ...await prepare?.(), [INSIDE]: Deno.execPath(), TMPDIR: "/tmp" };
    const wrapper = ["unshare", ...UNSHARE];
    await repeat((more) => runTestAgain(title, { wrapper, env: { ...env, ...more } }));
  });
}
