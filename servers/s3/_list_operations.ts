/** The listings of a bucket: objects in both versions of the API, versions, and multipart uploads. */
import { Buffer } from "node:buffer";
import { type Call, isoTime, OWNER, type Reply, xmlReply } from "./_call.ts";
import { typeOf } from "./_checksums.ts";
import { STORAGE_CLASS } from "./_description.ts";
import {
  type ListedVersion,
  listObjects,
  type ListQuery,
  listUploads,
  listVersions,
  type Page,
} from "./_listing.ts";
import type { Description, Version } from "./_records.ts";
import { encodePath } from "./_signing.ts";
import type { XmlFields } from "./_xml.ts";
import { S3Error } from "./s3_error.ts";

export const MAX_PAGE_ENTRIES = 1_000;

/** The parameters that all listings have, and the fields that answer them. */
class Listing {
  readonly query: ListQuery;
  readonly #encodingType: string | undefined;

  constructor(call: Call, maxName: string, marker = "", idMarker?: string) {
    this.#encodingType = call.query.get("encoding-type") || undefined;
    if (this.#encodingType !== undefined && this.#encodingType !== "url") {
      throw new S3Error("InvalidArgument", "encoding-type must be url.");
    }

    this.query = {
      bucket: call.bucketName,
      prefix: call.query.get("prefix") ?? "",
      delimiter: call.query.get("delimiter") ?? "",
      marker,
      idMarker: marker !== "" && idMarker ? idMarker : undefined,
      maxEntries: Math.min(call.integer(maxName, 0) ?? Infinity, MAX_PAGE_ENTRIES),
    };
  }

  /** Writes a key or a part of one as the client has asked. */
  encode(text: string | undefined): string | undefined {
    return text === undefined || this.#encodingType === undefined ? text : encodePath(text);
  }

  fields(page: Page<unknown>): XmlFields {
    return {
      Prefix: this.encode(this.query.prefix),
      Delimiter: this.encode(this.query.delimiter || undefined),
      EncodingType: this.#encodingType,
      IsTruncated: page.last !== undefined,
    };
  }

  prefixes(page: Page<unknown>): XmlFields[] {
    return page.prefixes.map((prefix) => ({ Prefix: this.encode(prefix) }));
  }
}

export function storageClassOf({ headers }: Description): string {
  return headers[STORAGE_CLASS] ?? "STANDARD";
}

function objectFields(version: Version): XmlFields {
  const { checksum } = version;
  return {
    LastModified: isoTime(version.modifiedMs),
    ETag: `"${version.etag}"`,
    ChecksumAlgorithm: checksum?.algorithm,
    ChecksumType: checksum && typeOf(checksum),
    Size: version.sizeBytes,
    StorageClass: storageClassOf(version),
  };
}

function objectsReply(
  listing: Listing,
  page: Page<Version>,
  fields: XmlFields,
  hasOwner: boolean,
): Reply {
  return xmlReply("ListBucketResult", {
    Name: listing.query.bucket,
    MaxKeys: listing.query.maxEntries,
    ...listing.fields(page),
    ...fields,
    Contents: page.items.map(({ name, item }) => ({
      Key: listing.encode(name),
      ...objectFields(item),
      Owner: hasOwner ? OWNER : undefined,
    })),
    CommonPrefixes: listing.prefixes(page),
  });
}

function listObjectsV1(call: Call): Reply {
  const listing = new Listing(call, "max-keys", call.query.get("marker"));
  const { prefix, marker, delimiter } = listing.query;
  const page = listObjects(call.store, listing.query);

  const NextMarker = delimiter === "" ? undefined : listing.encode(page.last?.name);
  // This listing alone leaves its prefix unencoded, and boto3 relies on that.
  const fields = { Prefix: prefix, Marker: listing.encode(marker), NextMarker };
  return objectsReply(listing, page, fields, true);
}

/** A token is the last name of its page. The letter before it tells it from an arbitrary text. */
function tokenOf(name: string): string {
  return Buffer.from(`k${name}`).toString("base64url");
}

function readToken(token: string): string {
  const name = Buffer.from(token, "base64url").toString().slice(1);
  if (tokenOf(name) === token) return name;
  throw new S3Error("InvalidArgument", "The continuation token provided is incorrect");
}

function listObjectsV2(call: Call): Reply {
  const token = call.query.get("continuation-token");
  const startAfter = call.query.get("start-after");
  const listing = new Listing(call, "max-keys", token ? readToken(token) : startAfter);
  const page = listObjects(call.store, listing.query);

  return objectsReply(listing, page, {
    KeyCount: page.items.length + page.prefixes.length,
    ContinuationToken: token,
    NextContinuationToken: page.last && tokenOf(page.last.name),
    StartAfter: listing.encode(startAfter || undefined),
  }, call.query.get("fetch-owner")?.toLowerCase() === "true");
}

export function listBucket(call: Call): Reply {
  return call.query.get("list-type") === "2" ? listObjectsV2(call) : listObjectsV1(call);
}

export function listBucketVersions(call: Call): Reply {
  const { query } = call;
  const idMarker = query.get("version-id-marker");
  const listing = new Listing(call, "max-keys", query.get("key-marker"), idMarker);
  const page = listVersions(call.store, listing.query);

  const entryOf = (name: string, version: ListedVersion): XmlFields => {
    const { versionId: VersionId, isLatest: IsLatest } = version;
    const common = { Key: listing.encode(name), VersionId, IsLatest, Owner: OWNER };
    return version.isDeleteMarker
      ? { DeleteMarker: { ...common, LastModified: isoTime(version.modifiedMs) } }
      : { Version: { ...common, ...objectFields(version) } };
  };
  return xmlReply("ListVersionsResult", {
    Name: call.bucketName,
    MaxKeys: listing.query.maxEntries,
    ...listing.fields(page),
    KeyMarker: listing.encode(listing.query.marker),
    VersionIdMarker: idMarker ?? "",
    NextKeyMarker: listing.encode(page.last?.name),
    NextVersionIdMarker: page.last?.item?.versionId,
    "": page.items.map(({ name, item }) => entryOf(name, item)),
    CommonPrefixes: listing.prefixes(page),
  });
}

export function listBucketUploads(call: Call): Reply {
  const { query } = call;
  const idMarker = query.get("upload-id-marker");
  const listing = new Listing(call, "max-uploads", query.get("key-marker"), idMarker);
  const page = listUploads(call.store, listing.query);

  return xmlReply("ListMultipartUploadsResult", {
    Bucket: call.bucketName,
    MaxUploads: listing.query.maxEntries,
    ...listing.fields(page),
    KeyMarker: listing.encode(listing.query.marker),
    UploadIdMarker: idMarker ?? "",
    NextKeyMarker: listing.encode(page.last?.name ?? ""),
    NextUploadIdMarker: page.last?.item?.uploadId ?? "",
    Upload: page.items.map(({ name, item }) => ({
      Key: listing.encode(name),
      UploadId: item.uploadId,
      Initiator: OWNER,
      Owner: OWNER,
      StorageClass: storageClassOf(item),
      Initiated: isoTime(item.createdMs),
      ChecksumAlgorithm: item.checksum?.algorithm,
      ChecksumType: item.checksum?.type,
    })),
    CommonPrefixes: listing.prefixes(page),
  });
}
