/** Opens what a redirection names. */
import type { Files } from "../_files.ts";
import { Input, Output } from "../_io.ts";
import { connect, type Surroundings } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";
import type { Redirect } from "./syntax.ts";

/** The open streams by their numbers. */
export type Descriptors = Map<number, Input | Output | undefined>;

const STANDARD_FILES = ["/dev/stdin", "/dev/stdout", "/dev/stderr"];
/** Scripts write to the descriptors of process 1 in order to reach the container's log. */
const DESCRIPTOR_FILE = /^\/(?:dev|proc\/(?:1|self))\/fd\/(?<number>\d)$/;
const TCP_DEVICE = /^\/dev\/tcp\/(?<host>[^/]+)\/(?<port>\d+)$/;

/** Bash's `/dev/tcp`, as far as it tells whether a port is open. */
async function probe(path: string, { guest, signal, isDryRun }: Surroundings): Promise<void> {
  if (isDryRun) return;
  const { host, port } = TCP_DEVICE.exec(path)!.groups!;
  using socket = await connect(guest.resolve(host, Number(port)), signal);
  if (socket === undefined) throw new Failure(`${path}: Connection refused`);
}

/**
 * Returns the descriptors that a redirection changes.
 *
 * @param target The expanded name, or the text of a here-document.
 * @throws {Failure}
 */
export async function openRedirect(
  { descriptor, operator }: Redirect,
  target: string,
  open: Descriptors,
  surroundings: Surroundings & { files: Files },
): Promise<Descriptors> {
  if (operator === "<<") return new Map([[descriptor, Input.of(target)]]);
  const isCopy = operator.endsWith("&") && /^(?:\d+|-)$/.test(target);
  const number = isCopy ? target : DESCRIPTOR_FILE.exec(target)?.groups?.["number"];
  const original = number === undefined ? STANDARD_FILES.indexOf(target) : Number(number);

  let stream: Input | Output | undefined;
  if (isCopy || original >= 0) {
    stream = open.get(original);
    if (!stream && target !== "-") throw new Failure(`${target}: Bad file descriptor`);
  } else if (TCP_DEVICE.test(target)) {
    await probe(target, surroundings);
    stream = new Output((bytes) => {
      if (bytes.length > 1) throw new Unsupported("sending data through /dev/tcp");
    });
  } else if (operator[0] === "<") stream = Input.of(surroundings.files.read(target));
  else stream = surroundings.files.open(target, operator.endsWith(">>"));

  const isBoth = operator[0] === "&" || operator === ">&" && !isCopy;
  return new Map((isBoth ? [1, 2] : [descriptor]).map((number) => [number, stream]));
}
