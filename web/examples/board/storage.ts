import type { Context } from "@groundwork/std/web/app";
import { AwsClient } from "aws4fetch";
import { requireEnv } from "./env.ts";

/** Uploads in a private S3 bucket. */
export class Bucket {
  readonly #url = `${requireEnv("AWS_ENDPOINT_URL_S3")}/${requireEnv("S3_BUCKET")}`;
  readonly #client = new AwsClient({
    service: "s3",
    region: requireEnv("AWS_REGION"),
    accessKeyId: requireEnv("AWS_ACCESS_KEY_ID"),
    secretAccessKey: requireEnv("AWS_SECRET_ACCESS_KEY"),
  });

  /** Stores a file, and returns its key. That is its hash, so a repeated form stores no copy. */
  async upload(folder: string, file: File): Promise<string> {
    const body = await file.bytes();
    const key = `${folder}/${new Uint8Array(await crypto.subtle.digest("SHA-256", body)).toHex()}`;
    await (await this.#fetch(key, { method: "PUT", body })).body?.cancel();
    return key;
  }

  /** Responds with a download. If the browser displayed HTML or SVG, it would run their scripts. */
  async download(c: Context, key: string, name: string): Promise<Response> {
    const { body } = await this.#fetch(key);
    c.attachment(name);
    return c.body(body, 200, { "content-type": "application/octet-stream" });
  }

  async #fetch(key: string, init?: RequestInit): Promise<Response> {
    const response = await this.#client.fetch(`${this.#url}/${key}`, init);
    if (!response.ok) throw new Error(`S3 refused ${key}: ${await response.text()}`);
    return response;
  }
}
