import type { Consumer } from "./queue_port.ts";

/** The consumers of a queue, and whose turn it is: by priority, then round robin. */
export class Consumers {
  /** In the order of their arrival. */
  readonly all: Set<Consumer> = new Set();
  readonly #isSingleActive: boolean;
  /** Those that are thought to have room; the first one is next. */
  readonly #line: Consumer[] = [];
  /** The others, each with a number that says in which order they ran out. */
  readonly #blocked = new Map<Consumer, number>();
  #blockings = 0;

  constructor(isSingleActive: boolean) {
    this.#isSingleActive = isSingleActive;
  }

  /** The one that came first. */
  get oldest(): Consumer | undefined {
    return this.all.values().next().value;
  }

  add(consumer: Consumer): void {
    this.all.add(consumer);
    this.#blocked.set(consumer, this.#blockings++);
  }

  delete(consumer: Consumer): boolean {
    if (!this.all.delete(consumer)) return false;
    if (!this.#blocked.delete(consumer)) this.#line.splice(this.#line.indexOf(consumer), 1);
    return true;
  }

  resume(consumers: Iterable<Consumer>): void {
    const waiting = [...consumers].filter((one) => this.#blocked.has(one) && one.room() > 0);
    waiting.sort((a, b) => this.#blocked.get(a)! - this.#blocked.get(b)!);
    for (const consumer of waiting) if (this.#blocked.delete(consumer)) this.#enter(consumer);
  }

  #enter(consumer: Consumer): void {
    const line = this.#line;
    let place = line.length;
    while (place > 0 && line[place - 1]!.priority < consumer.priority) place--;
    if (place === line.length) line.push(consumer);
    else line.splice(place, 0, consumer);
  }

  /** Returns the consumer for the next message, and sends it to the end of the line. */
  next(): Consumer | undefined {
    if (this.#isSingleActive) {
      const { oldest } = this;
      return oldest !== undefined && oldest.room() > 0 ? oldest : undefined;
    }
    for (let consumer; (consumer = this.#line.shift()) !== undefined;) {
      if (consumer.room() > 0) {
        this.#enter(consumer);
        return consumer;
      }
      this.#blocked.set(consumer, this.#blockings++);
    }
    return undefined;
  }
}
