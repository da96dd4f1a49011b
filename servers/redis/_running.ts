import type { Client } from "./_client.ts";

/** The innermost command on the stack. Its fields are overwritten, so that a call allocates nothing. */
export class Running {
  /** Number of commands on the stack. */
  depth = 0;
  /** Its client. */
  client: Client | null = null;
  /** Its name. */
  name = "";
  /** Whether it may change data, which its effects have yet to tell. */
  writes = false;
  /** The commands that it is propagated as, when not verbatim. */
  rewritten: string[][] | null = null;

  /** Makes a command the innermost one. */
  set(client: Client | null, name: string, writes: boolean, rewritten: string[][] | null): void {
    this.client = client;
    this.name = name;
    this.writes = writes;
    this.rewritten = rewritten;
  }
}
