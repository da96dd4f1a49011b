// @ts-nocheck Mappings are chosen at run time.
/** The mappings that random relations and expressions give their columns. */
import { Random } from "../../_internal/random.ts";

/** A value that shows nothing of its content. */
export class Sealed {
  #content;

  constructor(content) {
    this.#content = content;
  }

  static open(sealed) {
    return sealed.#content;
  }
}

/** An amount that is made of cents, and shows its units. */
export class Money {
  #cents;

  constructor(cents) {
    this.#cents = cents;
  }

  get amount() {
    return this.#cents / 100;
  }
}

/** The mappings that fit a column of any type. */
export const WRAPPERS = {
  sealed: { read: (stored) => new Sealed(stored), write: Sealed.open },
  open: { read: (stored) => ({ stored }), write: ({ stored }) => stored },
  lazy: { read: (stored) => () => stored, write: (get) => get() },
};

const plain = (step, read, write, traits) => ({ step, read, write, ...traits });

/**
 * The mappings of numbers, as functions of the stored number. The program's numbers are multiples of
 * `step`. `toNumber` and `fromNumber` convert a program's value that is not a number, and with
 * `mayRefuse` there are expressions that the database cannot compute.
 */
export const NUMBER_MAPPINGS = {
  same: plain(1, (n) => n, (n) => n),
  cents: plain(0.25, (n) => n / 100, (n) => Math.round(n * 100)),
  hundredths: plain(0.25, (n) => n * 0.01, (n) => Math.round(n / 0.01)),
  thousandths: plain(0.125, (n) => n / 1_000, (n) => Math.round(n * 1_000)),
  minutes: plain(0.5, (n) => n / 60, (n) => Math.round(n * 60)),
  rounded: plain(1, (n) => Math.round(n / 100), (n) => Math.round(n * 100), { precision: 1 }),
  dozens: plain(12, (n) => n * 12, (n) => Math.round(n / 12), { precision: 12 }),
  negated: plain(1, (n) => -n, (n) => -n),
  debt: plain(0.25, (n) => -n / 100, (n) => Math.round(-n * 100)),
  countdown: plain(1, (n) => 100 - n, (n) => 100 - n, { mayRefuse: true }),
  root: plain(1, (n) => Math.cbrt(n), (n) => Math.round(n ** 3), { mayRefuse: true }),
  disguised: plain(1, (n) => n ^ 5, (n) => n ^ 5, { mayRefuse: true }),
  celsius: plain(1, (n) => n - 273, (n) => n + 273, { mayRefuse: true }),
  gauge: plain(0.25, (n) => n / 8 - 5, (n) => (n + 5) * 8, { mayRefuse: true }),
  digits: plain(0.25, (n) => (n / 100).toFixed(2), (text) => Math.round(Number(text) * 100), {
    toNumber: Number,
    fromNumber: (n) => n.toFixed(2),
    precision: 0.01,
  }),
  money: plain(0.25, (n) => new Money(n), ({ amount }) => Math.round(amount * 100), {
    toNumber: ({ amount }) => amount,
    fromNumber: (n) => new Money(Math.round(n * 100)),
    precision: 0.01,
  }),
};

/** For each type of numbers, how it stores one. */
export const NUMBER_TYPES = { integer: Number, bigint: BigInt, real: Number, numeric: String };

/** The codec of a mapping of numbers for a column type. */
export function numberCodec(type, { read, write }) {
  return { read: (stored) => read(Number(stored)), write: (n) => NUMBER_TYPES[type](write(n)) };
}

/** The random choices of one case, which note the names that a test must cover. */
export class Choices {
  #random;
  #covered;

  constructor(seed, covered) {
    this.#random = new Random(seed);
    this.#covered = covered;
  }

  pick(list) {
    return list[this.#random.below(list.length)];
  }

  oneIn(number) {
    return this.#random.below(number) === 0;
  }

  cover(...names) {
    for (const name of names) this.#covered.add(name);
  }
}
