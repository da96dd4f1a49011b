/** Tells from its words what a command of a script does to a server. */
import { posix } from "node:path";

const STOP =
  /^(?:kill (?!-0 )|pkill |killall |mc .*\bservice stop\b|\w+-cli .*\bshutdown\b|rabbitmqctl (?:stop|shutdown)\b|pg_ctl .*\bstop\b)/i;
const DETACH = / (?:--daemonize yes|-detached|-daemon)(?: |$)/;
const PROBE = /^(?:nc |getent |nslookup |pg_isready\b|kill -0 |\w+-cli .*\bping$)/i;
const QUESTION =
  /^(?:ls|stat|info|ready|ping|status|wait|(?:--)?(?:get|head|list|describe)(?:[-_][\w-]+)?)$/;
const SENDING_FLAG = /^(?:-\w*[XdT]|--(?:request|data|upload-file|post))/;

function lineOf([program = "", ...args]: readonly string[]): string {
  return [posix.basename(program), ...args].join(" ");
}

/** Returns the words by which a server's command is recognized again. `rpk` needs two. */
export function callNameOf(argv: readonly string[]): string {
  return lineOf(argv.slice(0, 2));
}

/** Whether a command is an image's entry point with nothing to run, which prints its usage at most. */
export function isIdleEntryPoint(argv: readonly string[]): boolean {
  return lineOf(argv) === "docker-entrypoint.sh";
}

export function stopsServer(argv: readonly string[]): boolean {
  return STOP.test(lineOf(argv));
}

/** Whether a server's command returns at once, and leaves the server running. */
export function isDetaching(argv: readonly string[]): boolean {
  return DETACH.test(lineOf(argv));
}

/** Whether a command only finds out if a server is up. */
export function isProbe(argv: readonly string[]): boolean {
  return PROBE.test(lineOf(argv));
}

/** Whether a client's command changes nothing, so that its failure is an answer too. */
export function isQuestion(argv: readonly string[]): boolean {
  if (argv[0] === "curl" || argv[0] === "wget") return !argv.some((arg) => SENDING_FLAG.test(arg));
  return isProbe(argv) || argv.some((arg) => QUESTION.test(arg));
}
