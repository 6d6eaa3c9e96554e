// The media type under which a file is uploaded.

const OPEN_XML = "application/vnd.openxmlformats-officedocument";
const OPEN_DOCUMENT = "application/vnd.oasis.opendocument";
const BY_EXTENSION = new Map([
  ["docx", `${OPEN_XML}.wordprocessingml.document`],
  ["xlsx", `${OPEN_XML}.spreadsheetml.sheet`],
  ["pptx", `${OPEN_XML}.presentationml.presentation`],
  ["doc", "application/msword"],
  ["xls", "application/vnd.ms-excel"],
  ["ppt", "application/vnd.ms-powerpoint"],
  ["odt", `${OPEN_DOCUMENT}.text`],
  ["ods", `${OPEN_DOCUMENT}.spreadsheet`],
  ["odp", `${OPEN_DOCUMENT}.presentation`],
  ["rtf", "application/rtf"],
  ["csv", "text/csv"],
  ["zip", "application/zip"],
  ["heic", "image/heic"],
  ["heif", "image/heic"],
  ["m4v", "video/mp4"],
  ["log", "text/plain"],
]);

/** Computers differ in what they call these types: Windows calls a CSV file an Excel workbook. */
export const mediaType = (file: File): string =>
  BY_EXTENSION.get(file.name.split(".").pop()?.toLowerCase() ?? "") ?? (file.type || "application/octet-stream");
