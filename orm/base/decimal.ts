/** Separates a key from the decimal itself, where both travel as one text. */
export const SEPARATOR = "\u0001";
/** Exponents are shifted by this, to have no sign. */
const EXPONENT_SHIFT = 5_000_000_000;
/** As many digits as PostgreSQL's numeric has on either side of the point, together. */
const MAX_DIGITS = 147_455;

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,9}))?$/;

/** A decimal as {@linkcode writeDecimal} writes it. Zero has no sign. */
const WRITTEN = /^(?:-(?=.*[1-9]))?(?:0|[1-9]\d*)(?:\.\d+)?$/;

interface Parts {
  readonly negative: boolean;
  readonly whole: string;
  readonly fraction: string;
  readonly exponent: number;
}

function partsOf(content: string): Parts | undefined {
  const match = DECIMAL.exec(content);
  if (match === null) return undefined;
  const [, sign, whole = "", fraction = "", exponent = "0"] = match;
  if (whole === "" && fraction === "") return undefined;
  return { negative: sign === "-", whole, fraction, exponent: Number(exponent) };
}

/**
 * Writes a decimal as PostgreSQL prints it: without exponent, plus sign and leading zeros, with the
 * zeros at its end. Returns `undefined` if the text is not a decimal or has too many digits.
 */
export function writeDecimal(content: string): string | undefined {
  if (content.length <= MAX_DIGITS && WRITTEN.test(content)) return content;

  const parts = partsOf(content);
  if (parts === undefined) return undefined;
  let { whole, fraction } = parts;
  const { exponent, negative } = parts;
  if (whole.length + fraction.length + Math.abs(exponent) > MAX_DIGITS) return undefined;
  if (exponent > 0) {
    const digits = fraction.padEnd(exponent, "0");
    whole += digits.slice(0, exponent);
    fraction = digits.slice(exponent);
  } else if (exponent < 0) {
    const digits = whole.padStart(-exponent, "0");
    fraction = digits.slice(digits.length + exponent) + fraction;
    whole = digits.slice(0, digits.length + exponent);
  }
  whole = whole.replace(/^0+(?=\d)/, "") || "0";
  const sign = negative && /[1-9]/.test(whole + fraction) ? "-" : "";
  return `${sign}${whole}${fraction === "" ? "" : `.${fraction}`}`;
}

/** Rounds a decimal as {@linkcode writeDecimal} writes it, half away from zero, to that many digits. */
export function roundDecimal(written: string, scale: number): string {
  const point = written.indexOf(".");
  const digits = point < 0 ? 0 : written.length - point - 1;
  if (digits <= scale && WRITTEN.test(written)) {
    return `${written}${digits === 0 && scale > 0 ? "." : ""}${"0".repeat(scale - digits)}`;
  }

  const plain = written.replace(".", "").replace("-", "");
  let units = BigInt(plain);
  if (digits <= scale) units *= 10n ** BigInt(scale - digits);
  else {
    const divisor = 10n ** BigInt(digits - scale);
    units = (units + divisor / 2n) / divisor;
  }
  const text = String(units).padStart(scale + 1, "0");
  const at = text.length - scale;
  const sign = written.startsWith("-") && units !== 0n ? "-" : "";
  return `${sign}${text.slice(0, at)}${scale === 0 ? "" : `.${text.slice(at)}`}`;
}

/** Like {@linkcode roundDecimal}, but negative digits round to tens, hundreds and so on. */
export function roundToDigits(written: string, digits: number): string {
  if (digits >= 0) return roundDecimal(written, digits);
  return writeDecimal(`${roundDecimal(writeDecimal(`${written}e${digits}`)!, 0)}e${-digits}`)!;
}

/** A double keeps every decimal of up to so many digits. */
export const DOUBLE_DIGITS = 15;

/**
 * Rounds a stored decimal to its column's scale. SQLite's own arithmetic leaves doubles of 16 or 17
 * digits, of which the last are noise: 10.654999999999999 stands for 10.655.
 */
export function withScale(written: string, scale: number): string {
  if (scale === 0 ? !written.includes(".") : written.at(-scale - 1) === ".") return written;

  const [whole = "", fraction = ""] = written.replace("-", "").split(".");
  const digits = (whole + fraction).replace(/^0+/, "").length;
  const reliable = fraction.length - (digits - DOUBLE_DIGITS);
  const isDouble = digits > DOUBLE_DIGITS && digits <= DOUBLE_DIGITS + 2 && reliable > scale;
  return roundDecimal(isDouble ? roundDecimal(written, reliable) : written, scale);
}

/**
 * A text that sorts, byte by byte, as the decimals do, and is the same for equal ones: `2`, the
 * exponent and the digits; for a negative one `0` and their complements to nine.
 */
export function decimalKey(content: string): string {
  const text = content.slice(content.indexOf(SEPARATOR) + 1);
  const parts = partsOf(text);
  // Anything that is not a number sorts last, as PostgreSQL's NaN does.
  if (parts === undefined) return `3${text}`;
  const digits = parts.whole + parts.fraction;
  const first = digits.search(/[1-9]/);
  if (first < 0) return "1";
  const exponent = parts.whole.length - first + parts.exponent + EXPONENT_SHIFT;
  const key = String(exponent).padStart(10, "0") + digits.slice(first).replace(/0+$/, "");
  if (!parts.negative) return `2${key}`;
  return `0${key.replaceAll(/\d/g, (digit) => String(9 - Number(digit)))}~`;
}

/** The decimal after its key: the least of these is the least of the decimals. */
export function decimalOrder(content: string): string {
  return `${decimalKey(content)}${SEPARATOR}${content}`;
}

/** Takes away the key of {@linkcode decimalOrder}, where there is one. */
export function withoutKey(content: string): string {
  return content.slice(content.indexOf(SEPARATOR) + 1);
}

/** A sum of decimals, exact. */
export class DecimalSum {
  #units = 0n;
  #scale = 0;
  /** How many of the decimals have each scale. */
  readonly #scales = new Map<number, number>();
  /** How many were added. */
  count = 0;

  /** Adds a decimal, or takes it away; what is none counts as zero. */
  add(content: string, factor: 1n | -1n): void {
    const written = writeDecimal(content) ?? "0";
    const point = written.indexOf(".");
    const scale = point < 0 ? 0 : written.length - point - 1;
    let units = BigInt(written.replace(".", ""));
    if (scale > this.#scale) {
      this.#units *= 10n ** BigInt(scale - this.#scale);
      this.#scale = scale;
    } else if (scale < this.#scale) units *= 10n ** BigInt(this.#scale - scale);
    this.#units += factor * units;
    this.count += Number(factor);

    const left = (this.#scales.get(scale) ?? 0) + Number(factor);
    if (left > 0) this.#scales.set(scale, left);
    else this.#dropScale(scale);
  }

  /** Shortens the sum once its longest decimal has left a window. */
  #dropScale(scale: number): void {
    this.#scales.delete(scale);
    const longest = Math.max(0, ...this.#scales.keys());
    this.#units /= 10n ** BigInt(this.#scale - longest);
    this.#scale = longest;
  }

  /** The sum, with as many digits after the point as the longest of the decimals. */
  toString(): string {
    const negative = this.#units < 0n;
    const digits = String(negative ? -this.#units : this.#units).padStart(this.#scale + 1, "0");
    const at = digits.length - this.#scale;
    const fraction = this.#scale === 0 ? "" : `.${digits.slice(at)}`;
    return `${negative ? "-" : ""}${digits.slice(0, at)}${fraction}`;
  }

  /** The mean as a double. */
  mean(): number {
    return Number(this.toString()) / this.count;
  }
}

/** A decimal as a whole number of units, of which there are ten to the power of `scale` to one. */
interface Units {
  readonly units: bigint;
  readonly scale: number;
}

function unitsOf(content: string): Units | undefined {
  const written = writeDecimal(withoutKey(content));
  if (written === undefined) return undefined;
  const point = written.indexOf(".");
  const scale = point < 0 ? 0 : written.length - point - 1;
  return { units: BigInt(written.replace(".", "")), scale };
}

function writeUnits({ units, scale }: Units): string {
  const digits = String(units < 0n ? -units : units).padStart(scale + 1, "0");
  const at = digits.length - scale;
  const fraction = scale === 0 ? "" : `.${digits.slice(at)}`;
  return `${units < 0n ? "-" : ""}${digits.slice(0, at)}${fraction}`;
}

/** The weight of the first digit of base 10,000, and that digit (PostgreSQL's `numeric.c`). */
function leadingGroup({ units, scale }: Units): { weight: number; digit: number } {
  const digits = String(units < 0n ? -units : units);
  if (units === 0n) return { weight: 0, digit: 0 };
  const whole = digits.length - scale;
  const weight = Math.ceil(whole / 4) - 1;
  const width = whole - weight * 4;
  return { weight, digit: Number(digits.slice(0, width).padEnd(width, "0")) };
}

/** The digits after the point that PostgreSQL gives a quotient (`select_div_scale`). */
function quotientScale(left: Units, right: Units): number {
  const one = leadingGroup(left);
  const other = leadingGroup(right);
  const weight = one.weight - other.weight - (one.digit <= other.digit ? 1 : 0);
  return Math.min(1_000, Math.max(16 - weight * 4, left.scale, right.scale, 0));
}

/**
 * Calculates with two decimals as PostgreSQL does: exactly, quotients rounded half away from zero.
 * `undefined` if an operand is not a decimal, and for a division by zero.
 */
export function calculateDecimals(
  left: string,
  operator: "+" | "-" | "*" | "/",
  right: string,
): string | undefined {
  const one = unitsOf(left);
  const other = unitsOf(right);
  if (one === undefined || other === undefined) return undefined;
  if (operator === "*") {
    return writeUnits({ units: one.units * other.units, scale: one.scale + other.scale });
  }
  if (operator === "/") {
    if (other.units === 0n) return undefined;
    const scale = quotientScale(one, other);
    const shift = scale + other.scale - one.scale;
    const dividend = one.units * 10n ** BigInt(Math.max(0, shift));
    const divisor = other.units * 10n ** BigInt(Math.max(0, -shift));
    const negative = (dividend < 0n) !== (divisor < 0n);
    const [top, below] = [dividend, divisor].map((part) => part < 0n ? -part : part) as [
      bigint,
      bigint,
    ];
    const units = (top + below / 2n) / below;
    return writeUnits({ units: negative ? -units : units, scale });
  }
  const scale = Math.max(one.scale, other.scale);
  const [a, b] = [one, other].map((part) => part.units * 10n ** BigInt(scale - part.scale)) as [
    bigint,
    bigint,
  ];
  return writeUnits({ units: operator === "+" ? a + b : a - b, scale });
}

/** A decimal rounded to a scale; `undefined` for what is none or has too many digits before the point. */
export function fitWritten(content: string, precision: number, scale: number): string | undefined {
  const written = writeDecimal(withoutKey(content));
  if (written === undefined) return undefined;
  const rounded = roundDecimal(written, scale);
  const whole = rounded.replace("-", "").split(".")[0]!.replace(/^0+/, "");
  return whole.length > precision - scale ? undefined : rounded;
}
