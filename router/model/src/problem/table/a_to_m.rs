//! Problem types from A to M, sorted by slug.

use super::{ProblemType, row};

pub(super) const ROWS: &[ProblemType] = &[
    row(
        "account-in-use",
        409,
        ["The account is in use", "渠道账号正在使用"],
        [
            "It has an open contact or an unsent reply, or the configuration file lists it.",
            "该账号仍有进行中的会话或未发出的回复，或者配置文件中列有该账号。",
        ],
        [
            "End its contacts, or take it out of the file and restart. Then remove it.",
            "先结束其会话，或从配置文件中删去并重启，然后再删除。",
        ],
    ),
    row(
        "already-open",
        409,
        ["A contact is already open", "已有进行中的会话"],
        ["A conversation can have only one open contact at a time.", "同一对话同时只能有一个进行中的会话。"],
        ["Use the open contact, or wait until it ends.", "请在当前会话中继续，或等待其结束。"],
    ),
    row(
        "ambiguous-customer",
        409,
        ["The id could mean two customers", "该 ID 可能指两位客户"],
        [
            "It is your own id of one customer, and Tidegate's id of another. Nothing was done.",
            "它既是一位客户在您系统中的 ID，又是另一位客户在潮闸中的 ID。未执行任何操作。",
        ],
        [
            "Repeat the request with `customer_form`: `own`, `hex` or `decimal`.",
            "请带上 `customer_form`（`own`、`hex` 或 `decimal`）重试。",
        ],
    ),
    row(
        "answer-owed",
        409,
        ["The customer is waiting for an answer", "客户仍在等待答复"],
        ["A conversation that is owed an answer cannot wait for the customer.", "尚未答复的会话不能设为等待客户回复。"],
        ["Reply first, or snooze it until a time.", "请先回复，或暂缓到指定时间。"],
    ),
    row(
        "audit-failed",
        503,
        ["The audit log cannot be written", "无法写入审计日志"],
        [
            "Administrative actions are logged before they run. The audit write failed, so nothing was done.",
            "管理操作须先写入审计日志；写入失败，因此未执行。",
        ],
        [
            "Free disk space, then restart the node. Customers and agents are not affected.",
            "请释放磁盘空间后重启节点。客户与坐席不受影响。",
        ],
    ),
    row(
        "bad-field",
        422,
        ["Invalid field", "字段无效"],
        [
            "A field is missing, has the wrong type or is out of range; `field` names it.",
            "字段缺失、类型不对或超出范围；`field` 指明是哪一个。",
        ],
        ["Correct the field as `detail` describes.", "按 `detail` 的说明修改该字段。"],
    ),
    row(
        "bad-file",
        400,
        ["The upload is incomplete", "文件上传不完整"],
        ["The file is empty, or its content differs from what was declared.", "文件为空，或内容与声明不符。"],
        ["Upload the whole file again.", "请重新上传完整文件。"],
    ),
    row(
        "bad-parameter",
        400,
        ["Invalid parameter", "参数无效"],
        [
            "A path segment, query parameter or header is malformed; `field` names it.",
            "路径、查询参数或请求头格式有误；`field` 指明是哪一个。",
        ],
        [
            "Correct it as `detail` describes. Pass ids and cursors back exactly as you received them.",
            "按 `detail` 的说明修改；编号与游标须原样传回。",
        ],
    ),
    row(
        "broken",
        500,
        ["The node has failed", "节点发生故障"],
        [
            "An internal error stopped the node's routing thread. It accepts no more input.",
            "内部错误导致路由线程终止，节点不再接收输入。",
        ],
        ["Restart the node. Acknowledged inputs are safe in the log.", "请重启节点。已确认的内容都保存在日志中。"],
    ),
    row(
        "busy",
        503,
        ["The service is busy", "服务繁忙"],
        ["An internal queue of the node is full. The request was not processed.", "节点内部队列已满，请求未被处理。"],
        ["Retry after Retry-After, with the same idempotency key.", "请按 Retry-After 等待后，用相同的幂等键重试。"],
    ),
    row(
        "changed",
        412,
        ["Somebody else changed this", "内容已被他人修改"],
        [
            "The If-Match or If-None-Match condition failed. Nothing was written.",
            "If-Match 或 If-None-Match 不成立，未写入任何内容。",
        ],
        ["Read it again, merge your changes, and retry with its ETag.", "重新读取，合并后以其 ETag 重试。"],
    ),
    row(
        "claim-gone",
        409,
        ["This contact is no longer assigned to you", "该会话已不由您接待"],
        ["The claim has ended, or belongs to another seat.", "该接待已结束，或属于其他坐席。"],
        ["Reload the seat's state before trying again.", "请重新读取坐席状态后再操作。"],
    ),
    row(
        "closed",
        503,
        ["The node is not available", "节点不可用"],
        ["The node is starting, draining or cut off from its cluster.", "节点正在启动、正在下线，或与集群失去联系。"],
        ["Use another node or wait, then retry with the same idempotency key.", "请改用其他节点或稍候，再用相同的幂等键重试。"],
    ),
    row(
        "code-required",
        403,
        ["A one-time code is needed", "需要动态验证码"],
        [
            "The password is right, but the code is missing, wrong or used. `totp` is present if the user has yet to set up an app.",
            "密码正确，但动态验证码缺失、错误或已被使用。若用户尚未绑定验证器应用，响应中会带有 `totp`。",
        ],
        [
            "Sign in again with `code`: the six digits that the authenticator app shows.",
            "带上 `code`（验证器应用显示的六位数字）重新登录。",
        ],
    ),
    row(
        "conflict",
        409,
        ["This id was already used for different content", "该编号已用于其他内容"],
        ["The client-chosen id belongs to an earlier request with different content.", "客户端自选的编号此前已对应另一内容。"],
        ["Resend the original content, or use a new id.", "重发原内容，或使用新编号。"],
    ),
    row(
        "contradictory",
        422,
        ["The request contradicts itself", "请求自相矛盾"],
        ["Each field is valid, but the combination is not a valid command.", "各字段本身有效，但组合起来不是有效的操作。"],
        ["Check the combination of fields.", "检查各字段的组合。"],
    ),
    row(
        "damaged-file",
        500,
        ["The file is damaged", "文件已损坏"],
        ["The stored file failed its integrity check and cannot be downloaded.", "存储的文件未通过完整性校验，无法下载。"],
        ["Ask the sender to upload it again, and check the node's log.", "请对方重新发送；并查看节点日志。"],
    ),
    row(
        "events-gone",
        410,
        ["These events have expired", "这些事件已过期"],
        ["The requested events are older than the retention period.", "所请求的事件已超出保留期。"],
        ["Reload the current state, then resume from `oldest`.", "重新读取状态，再从 `oldest` 继续。"],
    ),
    row(
        "files-failed",
        503,
        ["The file could not be saved", "无法保存文件"],
        ["The node's disk failed. Nothing was saved.", "节点磁盘故障，未保存任何内容。"],
        ["Check the node's log and upload the file again later.", "查看节点日志；稍后重发。"],
    ),
    row(
        "forbidden",
        403,
        ["Permission denied", "没有权限"],
        ["The token is valid but lacks the permission for this operation.", "令牌有效，但其权限不包括此操作。"],
        ["Use a token with the permission that `detail` names.", "使用具有 `detail` 所述权限的令牌。"],
    ),
    row(
        "foreign-conversation",
        403,
        ["This conversation is not assigned to you", "该会话未分配给您"],
        ["An agent can read only the conversations assigned to their seat.", "坐席只能读取分配给自己的会话。"],
        ["Accept the contact first.", "请先接入该会话。"],
    ),
    row(
        "foreign-origin",
        403,
        ["This website is not allowed", "不允许从该网站访问"],
        ["The page's Origin is not in the inbox's list of allowed origins.", "页面的 Origin 不在该收件箱的名单中。"],
        ["Add the page's origin to the inbox's `origins`.", "请把页面来源加入收件箱的 `origins`。"],
    ),
    row(
        "foreign-token",
        403,
        ["The token is for another inbox or tenant", "令牌属于其他收件箱或租户"],
        ["The token is valid, but was issued for another inbox or tenant.", "令牌有效，但属于另一收件箱或租户。"],
        ["Get a token for this inbox or tenant.", "请获取该收件箱或租户的令牌。"],
    ),
    row(
        "history-unavailable",
        503,
        ["The history is unavailable", "历史数据暂不可用"],
        ["The history database cannot be read. Routing is not affected.", "无法读取历史数据库，路由不受影响。"],
        ["Retry later. The node's log names the cause.", "请稍后重试，原因见节点日志。"],
    ),
    row(
        "idempotency-conflict",
        422,
        ["The idempotency key was used for another request", "该幂等键已用于其他请求"],
        [
            "This Idempotency-Key was already used on this path with a different body.",
            "该 Idempotency-Key 已在此路径上用于不同的请求体。",
        ],
        ["Repeat the first request unchanged, or use a new key.", "原样重发第一个请求，或换新键。"],
    ),
    row(
        "idempotency-key-required",
        400,
        ["An Idempotency-Key is required", "需要 Idempotency-Key"],
        [
            "A POST that creates or changes something needs a key, so that a retry is applied only once.",
            "创建或操作类 POST 需要幂等键才能保证只执行一次；请求中没有。",
        ],
        [
            "Send an Idempotency-Key header: a fresh random value for each new request, and the same value for a retry.",
            "发送 Idempotency-Key 请求头：每次新操作用新的随机值，重试用相同值。",
        ],
    ),
    row(
        "idempotency-under-way",
        409,
        ["A request with this key is still in progress", "相同键的首个请求仍在处理"],
        ["Another connection sent the same request, which has not finished yet.", "另一连接已发送同一请求，尚未处理完毕。"],
        ["Retry after Retry-After to get its response.", "请按 Retry-After 等待后重试以取得响应。"],
    ),
    row(
        "identity-in-use",
        409,
        ["Another customer has this identity", "该身份已属于另一位客户"],
        [
            "A phone number, e-mail address, id or conversation can belong to only one customer.",
            "一个电话号码、邮箱地址、ID 或对话只能属于一位客户。",
        ],
        ["Merge the two customers, or remove it from the other one first.", "请合并这两位客户，或先从另一位客户处移除。"],
    ),
    row(
        "internal",
        500,
        ["Internal error", "内部错误"],
        [
            "An unexpected error occurred. The request may or may not have been applied.",
            "发生意外错误；请求可能已执行，也可能未执行。",
        ],
        [
            "Retry with the same idempotency key. If the error persists, report it with the node's log.",
            "请用相同的幂等键重试；若问题持续，请附上节点日志报告。",
        ],
    ),
    row(
        "limit-reached",
        409,
        ["A tenant limit was reached", "已达租户上限"],
        [
            "The tenant is at its limit for the resource that `detail` names. The request was not processed.",
            "`detail` 所述的资源已达租户上限，请求未被处理。",
        ],
        ["Wait until some are released, or raise the limit.", "等待释放，或提高上限。"],
    ),
    row(
        "log-failed",
        503,
        ["The log cannot be written", "日志无法写入"],
        ["A disk write failed. This node accepts no more input.", "磁盘写入失败，本节点不再接收输入。"],
        ["Check the node's log, free disk space and restart the node.", "查看节点日志，腾出磁盘后重启。"],
    ),
    row(
        "malformed",
        400,
        ["Malformed request body", "请求体格式有误"],
        [
            "The body is invalid JSON or UTF-8, has a duplicate key, or is truncated.",
            "请求体不是有效的 JSON 或 UTF-8、含有重复的键，或不完整。",
        ],
        ["Send one JSON object without duplicate keys.", "发送单个 JSON 对象，每个键只出现一次。"],
    ),
    row(
        "media-type",
        415,
        ["This file or content type is not supported", "不支持该文件或内容类型"],
        ["This path does not accept the given Content-Type.", "此路径不接受该 Content-Type。"],
        ["Use a type that `detail` lists.", "发送 `detail` 所述类型。"],
    ),
    row(
        "method",
        405,
        ["Method not allowed", "此路径不支持该方法"],
        ["The path exists but does not support this method.", "路径存在，但不支持该方法。"],
        ["See the Allow header.", "见 Allow 响应头。"],
    ),
];
