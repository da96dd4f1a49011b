/** The ways in which a program ends early. */

/** A program has failed. Its name and the message go to standard error. */
export class Failure extends Error {
  override readonly name = "Failure";

  constructor(message: string, readonly exitCode: number = 1) {
    super(message);
  }
}

/** Something that a real container can do and we cannot. It ends the whole command, whatever encloses it. */
export class Unsupported extends Error {
  override readonly name = "Unsupported";
  /** Whether the cause is the end of a line that was saved on Windows. A real shell trips over it too. */
  readonly isCrlf: boolean;

  constructor(readonly what: string) {
    const isCrlf = what.endsWith("\r");
    super(isCrlf ? "the script has CRLF line endings" : `${what} is not supported`);
    this.isCrlf = isCrlf;
  }
}

/** A program that is not in the list. */
export class MissingProgram extends Unsupported {}

/** The user has pressed Ctrl-C. It ends all programs up to one that prompts. */
export class Interrupted extends Error {
  override readonly name = "Interrupted";
}

/** The reader of a pipe has ended. */
export class BrokenPipe extends Error {
  override readonly name = "BrokenPipe";
}

export const EXIT_CODE = {
  usage: 2,
  notFound: 127,
  afterSignal: 128,
  interrupted: 130,
  killed: 137,
  brokenPipe: 141,
} as const;
