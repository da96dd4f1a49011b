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
const scaled = (step, scale, traits) =>
  plain(step, (n) => n / scale, (n) => Math.round(n * scale), { scale, ...traits });
const ORDERED = { declared: { keepsOrder: true }, mayRefuse: true };

/**
 * The mappings of numbers, as functions of the stored number. The program's numbers are multiples of
 * `step`. A column is made by `scaled()` with `scale`, or by `mapped()` with the options `declared`.
 * `toNumber` and `fromNumber` convert a program's value that is not a number, and with `mayRefuse`
 * there are expressions that the database cannot compute.
 */
export const NUMBER_MAPPINGS = {
  same: scaled(1, 1),
  cents: scaled(0.25, 100),
  thousandths: scaled(0.125, 1_000),
  minutes: scaled(0.5, 60),
  dozens: scaled(12, 1 / 12, { precision: 12 }),
  disguised: plain(1, (n) => n ^ 5, (n) => n ^ 5, { mayRefuse: true, precision: 1 }),
  celsius: plain(1, (n) => n - 273, (n) => n + 273, { ...ORDERED, precision: 1 }),
  digits: plain(0.25, (n) => (n / 100).toFixed(2), (text) => Math.round(Number(text) * 100), {
    declared: { scale: 100 },
    toNumber: Number,
    fromNumber: (n) => n.toFixed(2),
    precision: 0.01,
  }),
  money: plain(0.25, (n) => new Money(n), ({ amount }) => Math.round(amount * 100), {
    declared: { scale: 100 },
    toNumber: ({ amount }) => amount,
    fromNumber: (n) => new Money(Math.round(n * 100)),
    precision: 0.01,
  }),
  rounded: plain(1, (n) => Math.round(n / 100), (n) => Math.round(n * 100), {
    declared: { scale: 100 },
    precision: 1,
  }),
};

/** For each type of numbers, how it stores one. */
export const NUMBER_TYPES = { integer: Number, bigint: BigInt, real: Number, numeric: String };

const CODECS = new Map();

/** The codec of a mapping of numbers for a column type. Columns share it, as in a program. */
export function numberCodec(type, name) {
  const { read, write } = NUMBER_MAPPINGS[name];
  const key = `${type} ${name}`;
  if (!CODECS.has(key)) {
    CODECS.set(key, {
      read: (stored) => read(Number(stored)),
      write: (n) => NUMBER_TYPES[type](write(n)),
    });
  }
  return CODECS.get(key);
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
