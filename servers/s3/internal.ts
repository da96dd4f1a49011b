/** The parts of `servers/s3` that other units of the package use. Users cannot import this file. */
export { ADMIN_SEGMENT, type AdminChange, type AdminRequest, type AdminResults } from "./_admin.ts";
export { listObjects } from "./_listing.ts";
export { encode, encodePath } from "./_signing.ts";
export { parseXml, writeXml, type XmlElement, type XmlValue } from "./_xml.ts";
export {
  ANONYMOUS_LEVELS,
  anonymousLevelOf,
  anonymousPrefixes,
  withAnonymousLevel,
} from "./anonymous_access.ts";
export { HTTP_LIMITS, S3Handler } from "./handler.ts";
export { ObjectStore, type StoreImage } from "./object_store.ts";
export { presignedUrl } from "./presigned_url.ts";
export { type Credentials, signedHeaders } from "./signed_headers.ts";
