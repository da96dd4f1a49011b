/** Streams of bits, highest first, and the codes that Prometheus' chunks are made of. */

const HALF = 2 ** 32;
const POWERS = Float64Array.from({ length: 64 }, (_, exponent) => 2 ** exponent);
/** The widths of an integer after 0 to 8 one bits, in histograms and in the times of float chunks. */
export const HISTOGRAM_WIDTHS: readonly number[] = [0, 3, 6, 9, 12, 18, 25, 56, 64];
export const TIME_WIDTHS: readonly number[] = [0, 14, 17, 20, 64];

/** The previous float of a sequence, and the window of bits in which floats last differed. */
export class XorState {
  high = 0;
  low = 0;
  leading = 255;
  trailing = 0;
}

export class BitWriter {
  bytes: Uint8Array<ArrayBuffer> = new Uint8Array(0);
  /** The number of bits written. */
  position = 0;

  get length(): number {
    return (this.position + 7) >>> 3;
  }

  /** Makes room for more bytes. No other method does. */
  reserve(extra: number): void {
    const needed = this.length + extra + 4;
    if (needed <= this.bytes.length) return;
    const grown = new Uint8Array(needed + (needed >>> 2) + 16);
    grown.set(this.bytes);
    this.bytes = grown;
  }

  /** Goes on at the start of a byte, and forgets what was there. */
  moveTo(offset: number): void {
    this.position = 8 * offset;
    this.reserve(0);
    this.bytes[offset] = 0;
  }

  /** Writes the lowest 1 to 24 bits of a value. */
  short(value: number, width: number): void {
    const { bytes, position } = this,
      at = position >>> 3,
      word = value << (32 - width) >>> (position & 7);
    bytes[at]! |= word >>> 24;
    bytes[at + 1] = word >>> 16;
    bytes[at + 2] = word >>> 8;
    bytes[at + 3] = word;
    this.position = position + width;
  }

  /** Writes the lowest 1 to 64 bits of a value in two halves. */
  long(high: number, low: number, width: number): void {
    if (width > 48) this.short(high >>> 16, width - 48);
    if (width > 24) this.short(high << 8 | low >>> 24, Math.min(width, 48) - 24);
    this.short(low, Math.min(width, 24));
  }

  varint(value: number): void {
    for (; value >= 128; value = Math.floor(value / 128)) this.short(value % 128 | 128, 8);
    this.short(value, 8);
  }

  /** Writes an integer in the first of the widths that holds it, after that many one bits. */
  integer(value: number, widths: readonly number[], isSigned = true): void {
    if (value === 0) return this.short(0, 1);
    const last = widths.length - 1;
    let ones = 1;
    for (; ones < last; ones++) {
      const half = POWERS[widths[ones]! - 1]!;
      if (isSigned ? -half < value && value <= half : value < 2 * half) break;
    }
    if (ones === last) this.short(-1, ones);
    else this.short(-2, ones + 1);
    this.long(Math.floor(value / HALF) | 0, value | 0, widths[ones]!);
  }

  /** Writes a float as its difference from the one before. Returns the width of the last field. */
  xor(state: XorState, high: number, low: number): number {
    const upper = high ^ state.high, lower = low ^ state.low;
    if ((upper | lower) === 0) {
      this.short(0, 1);
      return 1;
    }
    state.high = high;
    state.low = low;
    const leading = Math.min(Math.clz32(upper), 31);
    const trailing = lower !== 0
      ? 31 - Math.clz32(lower & -lower)
      : 63 - Math.clz32(upper & -upper);
    if (leading >= state.leading && trailing >= state.trailing) this.short(0b10, 2);
    else {
      state.leading = leading;
      state.trailing = trailing;
      this.short(0b11 << 11 | leading << 6 | (64 - leading - trailing) & 63, 13);
    }
    const shift = state.trailing, width = 64 - state.leading - shift;
    if (shift >= 32) this.long(0, upper >>> (shift - 32) | 0, width);
    else if (shift === 0) this.long(upper, lower, width);
    else this.long(upper >>> shift | 0, upper << (32 - shift) | lower >>> shift, width);
    return width;
  }
}

function lastBits(bytes: Uint8Array, at: number, shift: number): number {
  const word = bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!;
  return word << shift;
}

export class BitReader {
  /** The number of bits before the next. Beyond the bytes, all bits are zero. */
  position: number;
  readonly #view: DataView;
  readonly #safeBytes: number;

  constructor(readonly bytes: Uint8Array, offset: number) {
    this.position = 8 * offset;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#safeBytes = bytes.length - 4;
  }

  /** Returns the 32 bits from a position on. */
  bitsAt(position: number): number {
    const at = position >>> 3, shift = position & 7;
    if (at >= this.#safeBytes) return lastBits(this.bytes, at, shift);
    return this.#view.getInt32(at) << shift | this.bytes[at + 4]! >>> (8 - shift);
  }

  /** Reads 1 to 24 bits. */
  short(width: number): number {
    return this.word(width);
  }

  /** Reads 1 to 32 bits as a signed word. */
  word(width: number): number {
    const bits = this.bitsAt(this.position);
    this.position += width;
    return bits >>> (32 - width) | 0;
  }

  varint(): number {
    let value = 0;
    for (let scale = 1, byte = 128; byte >= 128 && scale < 2 ** 70; scale *= 128) {
      value += ((byte = this.short(8)) & 127) * scale;
    }
    return value;
  }

  integer(widths: readonly number[], isSigned = true): number {
    const most = widths.length - 1;
    const ones = Math.min(Math.clz32(~this.bitsAt(this.position)), most);
    this.position += ones === most ? ones : ones + 1;
    if (ones === 0) return 0;
    const width = widths[ones]!;
    if (width > 32) {
      const high = this.word(width - 32), unused = 64 - width;
      return (isSigned ? high << unused >> unused : high >>> 0) * HALF + (this.word(32) >>> 0);
    }
    const value = this.word(width);
    return isSigned && value > 1 << (width - 1) ? value - (1 << width) : value;
  }

  /** Reads a whole float into a state. */
  float(state: XorState): void {
    state.high = this.word(32);
    state.low = this.word(32);
  }

  /** Reads the next float into the state of the one before. */
  xor(state: XorState): void {
    const control = this.bitsAt(this.position);
    if (control >= 0) return void this.position++;
    this.position += 2;
    if (control << 1 < 0) {
      state.leading = control >>> 25 & 31;
      state.trailing = 64 - state.leading - (control >>> 19 & 63 || 64);
      this.position += 11;
    }
    const { leading, trailing } = state;
    if (trailing >= 32) state.high ^= this.word(64 - leading - trailing) << (trailing - 32);
    else {
      state.high ^= this.word(32 - leading);
      state.low ^= this.word(32 - trailing) << trailing;
    }
  }
}

export function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value;
}

export function unzigzag(code: number): number {
  return code % 2 === 1 ? -(code + 1) / 2 : code / 2;
}
