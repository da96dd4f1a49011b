/** The entries of a run's table of detours. */

/** A port at which tests may expect a server that listens elsewhere. A run's file has a list of them as JSON. */
export interface Detour {
  readonly from: number;
  /** The server's key among the shared services. */
  readonly key: string;
  /** Which of the server's ports answers. */
  readonly part: "port" | "secondPort";
  /** That port, once the server has started. */
  readonly to?: number | undefined;
  /** Whether the server is being migrated, so that no variable has its port yet. */
  readonly isStarting?: boolean;
  /** Whether no program had the port at the start, so that one which has it now is the tests'. */
  readonly isFree?: boolean;
  /** Why connections are refused, if the port does not mean exactly one server. */
  readonly refusal?: string;
  /** Whether the port is free and the run has no server for it. A connection is then only noted. */
  readonly isVacant?: boolean;
  /** The start of the run. A Unix socket from before it is another program's. */
  readonly sinceMs?: number;
  /** The absolute paths of the Unix sockets that the project gives to this kind of server. */
  readonly paths?: readonly string[];
  /** The ports of other programs that tests may reach, and so their sockets too. */
  readonly allowedPorts?: readonly number[];
  /** Present if tests may not start a program that could reach the port. */
  readonly programs?: ProgramRules | undefined;
}

/** The facts that decide which programs tests may start while another program has a port. */
export interface ProgramRules {
  /** The usual port of that port's protocol, or 0 if it is not known. */
  readonly protocol: number;
  /** The names that `--docker` leads to our own programs. */
  readonly replaced: readonly string[];
  /** The shell lines that the run has judged before its start, without quotes. */
  readonly scripts: readonly string[];
  /** The commands in those lines and in their script files, without quotes. */
  readonly commands: readonly string[];
  /** The project's folder. */
  readonly root: string;
}
