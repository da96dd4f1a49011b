/**
 * Rows for the TPC-H schema, with the sizes, domains and correlations of section 4.2 of its specification.
 * The random numbers and the filler text are not those of `dbgen`, so neither are the answers.
 */

import { randomIntegers } from "../../../_internal/testing/random.ts";

export type Row = (string | number)[];

const NATIONS = Object.entries({
  AFRICA: "ALGERIA,ETHIOPIA,KENYA,MOROCCO,MOZAMBIQUE",
  AMERICA: "ARGENTINA,BRAZIL,CANADA,PERU,UNITED STATES",
  ASIA: "INDIA,INDONESIA,JAPAN,CHINA,VIETNAM",
  EUROPE: "FRANCE,GERMANY,ROMANIA,RUSSIA,UNITED KINGDOM",
  "MIDDLE EAST": "EGYPT,IRAN,IRAQ,JORDAN,SAUDI ARABIA",
});
/** The words that the queries look for, among as many others as keep them rare. */
const COLORS = ["green", "indian", "forest", ...Array.from({ length: 89 }, (_, i) => `hue${i}`)];
const WORDS = ["special", "requests", ...Array.from({ length: 44 }, (_, i) => `word${i}`)];
const TYPES = [
  ["STANDARD", "SMALL", "MEDIUM", "LARGE", "ECONOMY", "PROMO"],
  ["ANODIZED", "BURNISHED", "PLATED", "POLISHED", "BRUSHED"],
  ["TIN", "NICKEL", "BRASS", "STEEL", "COPPER"],
];
const CONTAINERS = [
  ["SM", "LG", "MED", "JUMBO", "WRAP"],
  ["CASE", "BOX", "BAG", "JAR", "PKG", "PACK", "CAN", "DRUM"],
];
const SEGMENTS = ["AUTOMOBILE", "BUILDING", "FURNITURE", "MACHINERY", "HOUSEHOLD"];
const PRIORITIES = ["1-URGENT", "2-HIGH", "3-MEDIUM", "4-NOT SPECIFIED", "5-LOW"];
const INSTRUCTIONS = ["DELIVER IN PERSON", "COLLECT COD", "NONE", "TAKE BACK RETURN"];
const MODES = ["REG AIR", "AIR", "RAIL", "SHIP", "TRUCK", "MAIL", "FOB"];
const DATES = Array.from(
  { length: 2557 },
  (_, day) => new Date(Date.UTC(1992, 0, 1 + day)).toISOString().slice(0, 10),
);
const TODAY = DATES.indexOf("1995-06-17");

const label = (kind: string, key: number) => `${kind}#${String(key).padStart(9, "0")}`;
const retailCents = (part: number) => 90_000 + Math.floor(part / 10) % 20_001 + 100 * (part % 1000);

export class TpchData {
  readonly #below = randomIntegers(1);
  /** The size of every other table is a multiple of it. */
  readonly #suppliers: number;
  readonly #filler = Array.from({ length: 100_000 }, () => this.#pick(WORDS)).join(" ");

  constructor(scale: number) {
    this.#suppliers = Math.round(10_000 * scale);
  }

  *rows(): Iterable<[table: string, row: Row]> {
    for (const [region, [name, nations]] of NATIONS.entries()) {
      yield ["region", [region, name, this.#text(115)]];
      for (const [i, nation] of nations.split(",").entries()) {
        yield ["nation", [5 * region + i, nation, region, this.#text(114)]];
      }
    }
    for (let key = 1; key <= this.#suppliers; key++) {
      const comment = key % 2000 === 358 ? "Customer Complaints" : this.#text(100);
      yield ["supplier", [...this.#company("Supplier", key), comment]];
    }
    for (let key = 1; key <= 15 * this.#suppliers; key++) {
      yield ["customer", [
        ...this.#company("Customer", key),
        this.#pick(SEGMENTS),
        this.#text(116),
      ]];
    }
    for (let key = 1; key <= 20 * this.#suppliers; key++) yield* this.#part(key);
    for (let n = 1; n <= 150 * this.#suppliers; n++) yield* this.#order((n >> 3) * 32 + n % 8);
  }

  #between(low: number, high: number): number {
    return low + this.#below(high - low + 1);
  }

  #pick(choices: readonly string[]): string {
    return choices[this.#below(choices.length)]!;
  }

  #text(maxLength: number): string {
    const start = this.#below(this.#filler.length - maxLength);
    return this.#filler.slice(start, start + this.#between(maxLength >> 2, maxLength));
  }

  #company(kind: string, key: number): Row {
    const nation = this.#below(25);
    const phone = [nation + 10, ...[100, 100, 1000].map((low) => this.#between(low, 10 * low - 1))];
    const balance = this.#between(-99_999, 999_999) / 100;
    return [key, label(kind, key), this.#text(40), nation, phone.join("-"), balance];
  }

  #supplierOf(part: number, choice: number): number {
    const count = this.#suppliers;
    return (part + choice * ((count >> 2) + Math.floor((part - 1) / count))) % count + 1;
  }

  *#part(key: number): Iterable<[string, Row]> {
    const maker = this.#between(1, 5);
    const phrase = (lists: string[][]) => lists.map((list) => this.#pick(list)).join(" ");
    yield ["part", [
      key,
      phrase(new Array(5).fill(COLORS)),
      `Manufacturer#${maker}`,
      `Brand#${maker}${this.#between(1, 5)}`,
      phrase(TYPES),
      this.#between(1, 50),
      phrase(CONTAINERS),
      retailCents(key) / 100,
      this.#text(22),
    ]];
    for (let choice = 0; choice < 4; choice++) {
      const offer = [this.#between(1, 9999), this.#between(100, 100_000) / 100, this.#text(198)];
      yield ["partsupp", [key, this.#supplierOf(key, choice), ...offer]];
    }
  }

  #line(order: number, number: number, day: number) {
    const part = this.#between(1, 20 * this.#suppliers), quantity = this.#between(1, 50);
    const shipped = day + this.#between(1, 121), received = shipped + this.#between(1, 30);
    const price = quantity * retailCents(part) / 100;
    const discount = this.#below(11) / 100, tax = this.#below(9) / 100;
    const status = shipped > TODAY ? "O" : "F";
    const row = [
      order,
      part,
      this.#supplierOf(part, this.#below(4)),
      number,
      quantity,
      price,
      discount,
      tax,
      received > TODAY ? "N" : this.#pick(["R", "A"]),
      status,
      DATES[shipped]!,
      DATES[day + this.#between(30, 90)]!,
      DATES[received]!,
      this.#pick(INSTRUCTIONS),
      this.#pick(MODES),
      this.#text(43),
    ];
    return { row, status, charge: price * (1 + tax) * (1 - discount) };
  }

  *#order(key: number): Iterable<[string, Row]> {
    const day = this.#below(DATES.length - 151);
    const lines = Array.from(
      { length: this.#between(1, 7) },
      (_, i) => this.#line(key, i + 1, day),
    );
    yield ["orders", [
      key,
      // Every third customer has no orders.
      3 * this.#below(5 * this.#suppliers) + this.#between(1, 2),
      lines.map(({ status }) => status).reduce((a, b) => a === b ? a : "P"),
      Math.round(100 * lines.reduce((sum, { charge }) => sum + charge, 0)) / 100,
      DATES[day]!,
      this.#pick(PRIORITIES),
      label("Clerk", this.#between(1, 1000)),
      0,
      this.#text(78),
    ]];
    for (const { row } of lines) yield ["lineitem", row];
  }
}
