// The media type under which a file is uploaded.

const OPEN_XML = "application/vnd.openxmlformats-officedocument";
const BY_EXTENSION = new Map([
  ["docx", `${OPEN_XML}.wordprocessingml.document`],
  ["xlsx", `${OPEN_XML}.spreadsheetml.sheet`],
  ["pptx", `${OPEN_XML}.presentationml.presentation`],
  ["doc", "application/msword"],
  ["xls", "application/vnd.ms-excel"],
  ["ppt", "application/vnd.ms-powerpoint"],
]);

/** A computer without Office, or with another suite, may not know its types. */
export const mediaType = (file: File): string =>
  BY_EXTENSION.get(file.name.split(".").pop()?.toLowerCase() ?? "") ?? (file.type || "application/octet-stream");
