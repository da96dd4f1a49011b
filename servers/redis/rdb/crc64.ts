/** The CRC-64 (Jones) that ends RDB files and DUMP payloads. */

const CRC_LOW = new Uint32Array(256 * 8);
const CRC_HIGH = new Uint32Array(256 * 8);
{
  // Jones polynomial, reflected: 0x95ac9329ac4bc9b5.
  const polynomial = 0x95ac9329ac4bc9b5n;
  for (let i = 0; i < 256; i++) {
    let crc = BigInt(i);
    for (let bit = 0; bit < 8; bit++) crc = crc & 1n ? crc >> 1n ^ polynomial : crc >> 1n;
    CRC_LOW[i] = Number(crc & 0xffffffffn);
    CRC_HIGH[i] = Number(crc >> 32n);
  }
}

/** CRC-64 in two halves, carried from call to call. */
export class Crc64 {
  #low = 0;
  #high = 0;
  /** Takes bytes in. */
  update(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    let low = this.#low;
    let high = this.#high;
    for (let i = from; i < to; i++) {
      const index = (low ^ bytes[i]!) & 0xff;
      low = (low >>> 8 | high << 24) ^ CRC_LOW[index]!;
      high = high >>> 8 ^ CRC_HIGH[index]!;
    }
    this.#low = low >>> 0;
    this.#high = high >>> 0;
  }
  /** The sum, little endian. */
  bytes(): Uint8Array {
    const result = new Uint8Array(8);
    const view = new DataView(result.buffer);
    view.setUint32(0, this.#low, true);
    view.setUint32(4, this.#high, true);
    return result;
  }
}
