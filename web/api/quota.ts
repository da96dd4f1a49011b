import { Failure } from "./failure.ts";

/** A number of things, such as bytes or streams, that requests share. */
export class Quota {
  /** The amount in use. It exceeds `size` where something could no longer be refused. */
  used = 0;

  /** @param name The limit's name, for the message. */
  constructor(readonly name: string, readonly size: number) {}

  /** @throws {Failure} 503, if there is no room for the amount. */
  check(amount: number): void {
    if (this.used + amount <= this.size) return;
    throw new Failure(503, "unavailable", `the server is at its limit ${this.name}`);
  }

  /** Takes one, if there is room, and returns a function that gives it back, once. */
  take(): () => void {
    this.check(1);
    this.used++;
    let isTaken = true;
    return () => {
      if (isTaken) this.used--;
      isTaken = false;
    };
  }
}
