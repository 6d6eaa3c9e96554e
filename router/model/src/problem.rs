//! The problem types of every HTTP face: one table of slug, status, title, meaning and remedy, English and Chinese.
//!
//! Channels and router build their RFC 9457 answers from it, so that one thing has one spelling and one status wherever it is
//! said. A slug never changes its meaning; `type` is the URI reference [`URI`] + slug, and a node serves a page at it. It
//! refuses to know how an answer is written. `docs/reference/problems.md` is generated from it; a test compares them.
//!
//! Drive it: [`find`] by slug; add a row here before a new slug is used (a test reads the sources for slugs).

use crate::output::Refusal;

/// What stands before the slug in `type`: resolves to a page on the node that answered.
pub const URI: &str = "/problems/";

/// A text in both languages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Said {
    /// English.
    pub en: &'static str,
    /// 简体中文.
    pub zh: &'static str,
}

/// A type of problem.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProblemType {
    /// Last part of the type's URI.
    pub slug: &'static str,
    /// HTTP status, always the same for a slug.
    pub status: u16,
    /// Short text, the same for every occurrence.
    pub title: Said,
    /// What it means.
    pub means: Said,
    /// What to do.
    pub remedy: Said,
}

/// The row of a slug; `None` when there is none. O(rows).
pub fn find(slug: &str) -> Option<&'static ProblemType> {
    PROBLEMS.iter().find(|row| row.slug == slug)
}

/// The slug of a refusal by the tenant machine, for an HTTP answer.
pub const fn of_refusal(refusal: Refusal) -> &'static str {
    match refusal {
        // The bytes were read; it is their sense that the machine cannot use.
        Refusal::Malformed => "contradictory",
        other => other.slug(),
    }
}

const fn row(
    slug: &'static str,
    status: u16,
    title: [&'static str; 2],
    means: [&'static str; 2],
    remedy: [&'static str; 2],
) -> ProblemType {
    const fn said(of: [&'static str; 2]) -> Said {
        Said { en: of[0], zh: of[1] }
    }
    ProblemType { slug, status, title: said(title), means: said(means), remedy: said(remedy) }
}

/// Every type, by slug in alphabetical order.
pub const PROBLEMS: &[ProblemType] = &[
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
        ["The node is shutting down", "节点正在下线"],
        ["The node is draining and accepts no new requests.", "节点正在下线，不再接收新请求。"],
        [
            "Use another node or wait for the restart, then retry with the same idempotency key.",
            "请改用其他节点或等待重启，再用相同的幂等键重试。",
        ],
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
    row(
        "no-events",
        404,
        ["Events are not enabled", "未启用事件"],
        ["This node has no event journal.", "本节点没有事件日志。"],
        ["Configure [events].", "请配置 [events]。"],
    ),
    row(
        "no-files",
        404,
        ["File uploads are not enabled", "未启用文件上传"],
        ["This node has no attachment store.", "本节点没有附件存储。"],
        ["Configure [files].", "请配置 [files]。"],
    ),
    row(
        "no-keys",
        404,
        ["Erasure is not available on this node", "本节点不支持抹除"],
        [
            "This node was started without a key store, so messages are stored unencrypted and cannot be erased.",
            "本节点启动时未配置密钥存储，消息以明文保存，无法抹除。",
        ],
        [
            "The messages are deleted when old log segments expire. If you embed the router, start it with a key store.",
            "消息会随旧日志段过期而删除。如以库的形式嵌入路由器，请在启动时提供密钥存储。",
        ],
    ),
    row(
        "no-policy",
        409,
        ["No policy is active", "尚无生效的策略"],
        ["The tenant cannot route contacts until a policy is active.", "策略生效之前，租户无法分配会话。"],
        ["Activate one: PUT /v1/tenants/{tenant}/policy.", "先激活策略：PUT /v1/tenants/{tenant}/policy。"],
    ),
    row(
        "no-room",
        507,
        ["Not enough storage for this file", "文件存储空间不足"],
        ["The tenant's file quota is used up, or the disk is full.", "租户文件已达上限，或磁盘已满。"],
        ["Wait until old files expire, or raise the quota.", "等待旧文件清理，或提高上限。"],
    ),
    row(
        "no-sign-in",
        404,
        ["Single sign-on is not configured", "未配置单点登录"],
        ["The node has no sign-in provider.", "本节点未配置登录服务。"],
        ["Use a token, or configure [oidc].", "使用令牌，或配置 [oidc]。"],
    ),
    row(
        "no-such-route",
        404,
        ["Not found", "路径不存在"],
        ["This path does not exist.", "没有该路径。"],
        ["See the API reference at /docs/api.", "见 /docs/api 的接口参考。"],
    ),
    row(
        "no-webhooks",
        404,
        ["Webhooks are not enabled", "未启用 webhook"],
        ["Webhooks are not configured on this node.", "此处未配置 webhook。"],
        ["Configure [webhooks].", "请配置 [webhooks]。"],
    ),
    row(
        "not-an-upgrade",
        400,
        ["Not a WebSocket request", "不是 WebSocket 请求"],
        ["This path supports only WebSocket (RFC 6455).", "此路径只支持 WebSocket（RFC 6455）。"],
        ["Open it with a WebSocket client.", "请用 WebSocket 客户端连接。"],
    ),
    row(
        "not-in-history",
        404,
        ["No such contact in the history", "历史会话中没有该会话"],
        ["The contact never existed, or its record has expired.", "该会话从未存在，或其记录已过期。"],
        ["Check the id, or search the history.", "请检查编号，或搜索历史会话。"],
    ),
    row(
        "not-movable",
        409,
        ["The tenant cannot be moved now", "该租户当前无法迁移"],
        [
            "A node runs a release that does not support moves, the tenant has reached its move limit, or another move ran \
             at the same time.",
            "有节点的版本不支持迁移、该租户的迁移次数已达上限，或同时有另一次迁移。",
        ],
        [
            "`detail` gives the reason. Check `tidegate cluster status`, then try again.",
            "详情说明具体原因。请查看 `tidegate cluster status` 后重试。",
        ],
    ),
    row(
        "not-open",
        409,
        ["This conversation has no open contact", "没有进行中的会话"],
        ["The command needs an open contact. None has started, or it has ended.", "该操作需要进行中的会话；会话尚未开始或已结束。"],
        ["Start a contact first.", "请先发起会话。"],
    ),
    row(
        "not-signed-in",
        409,
        ["The agent is not signed in", "坐席未签入"],
        ["The command needs a signed-in seat.", "该操作需要坐席已签入。"],
        ["Sign in first.", "请先签入坐席。"],
    ),
    row(
        "not-waiting",
        409,
        ["The contact is not waiting", "该会话不在排队中"],
        [
            "Only a waiting or offered contact can be rerouted. One in service cannot be cancelled.",
            "只有排队或待接受的会话可以更改路由；接待中的会话不能取消。",
        ],
        ["Transfer or end it with a seat command.", "请通过坐席命令转接或结束该会话。"],
    ),
    row(
        "offer-gone",
        409,
        ["This offer is no longer available", "该分配已失效"],
        ["The offer was already accepted, has expired or was withdrawn.", "该分配已被接受、已过期或已撤回。"],
        ["Wait for the next offer.", "请等待下一次分配。"],
    ),
    row(
        "out-of-order",
        409,
        ["Unexpected frame", "消息帧顺序有误"],
        ["The frame is not valid in the connection's current state.", "该帧不符合连接当前状态。"],
        ["Send frames in the order that the protocol specifies.", "按协议顺序发送。"],
    ),
    row(
        "poisoned",
        500,
        ["Routing failed", "会话分配失败"],
        [
            "An internal error occurred in a routing decision. It was recorded and affects only this contact.",
            "分配时发生内部错误；错误已记录，只影响该会话。",
        ],
        ["Handle the contact manually and report the error.", "请人工跟进该会话，并报告此错误。"],
    ),
    row(
        "policy-changed",
        412,
        ["The active policy has changed", "生效策略已变更"],
        [
            "The If-Match or If-None-Match condition failed because another policy was activated.",
            "If-Match 或 If-None-Match 不成立：已有人激活其他策略。",
        ],
        ["Read the active policy, merge your changes, and retry with its ETag.", "读取当前策略，合并后以其 ETag 重试。"],
    ),
    row(
        "policy-invalid",
        422,
        ["Invalid policy", "策略无效"],
        [
            "The policy has errors; `errors` gives the line, column, field, problem and remedy of each.",
            "文本有错误；`errors` 列出每处的行、列、字段、问题与修改方法。",
        ],
        [
            "Correct them. POST policy/validate checks a policy without activating it.",
            "逐一修改；POST policy/validate 只检查不激活。",
        ],
    ),
    row(
        "policy-under-way",
        409,
        ["Another policy activation is in progress", "另一次激活正在进行"],
        ["A tenant's policies are activated one at a time.", "同一租户的策略激活逐个进行。"],
        ["Read the active policy again, then retry with If-Match.", "重新读取当前策略，再以 If-Match 重试。"],
    ),
    row(
        "queue-in-use",
        409,
        ["The policy removes a queue that has waiting contacts", "新策略删除了仍有客户排队的技能组"],
        [
            "Contacts are waiting in a queue that the new policy lacks. The old policy stays active.",
            "新策略缺少当前有客户排队的技能组；旧策略继续生效。",
        ],
        [
            "Keep the queue, or list it in `replaces` of the queue that takes over its contacts.",
            "请保留该技能组，或在接收其会话的技能组的 `replaces` 中写明。",
        ],
    ),
    row(
        "rate-limited",
        429,
        ["Too many requests", "请求过多"],
        [
            "The token, address or connection exceeded its rate limit. The request was not processed.",
            "该令牌、地址或连接超出了速率限制，请求未被处理。",
        ],
        ["Slow down, and retry after Retry-After.", "放慢速度；按 Retry-After 等待后重试。"],
    ),
    row(
        "refused-by-rule",
        403,
        ["Refused by a rule", "被规则拒绝"],
        ["A rule of the active policy refuses this kind of contact.", "生效策略的规则拒绝此类会话。"],
        ["No client action is needed. The policy gives the reason.", "客户端无需处理；原因见策略。"],
    ),
    row(
        "refused-file",
        422,
        ["The file was refused", "文件被拒绝"],
        ["The file did not pass inspection.", "文件未通过检查。"],
        ["Send a different file.", "请发送其他文件。"],
    ),
    row(
        "resume-ahead",
        409,
        ["Invalid resume position", "续传位置无效"],
        ["The resume position is beyond the newest transcript item.", "续传位置超过了会话记录的最新条目。"],
        ["Read again from 0.", "从 0 重新读取。"],
    ),
    row(
        "sign-in-refused",
        401,
        ["Sign-in failed", "登录失败"],
        [
            "The login or password is wrong, the invitation or sign-in was used or has expired, or the identity was rejected.",
            "用户名或密码错误，邀请或登录已被使用或已过期，或身份凭据无效。",
        ],
        ["Sign in again.", "重新开始登录。"],
    ),
    row(
        "sign-in-unavailable",
        503,
        ["Sign-in is unavailable", "暂时无法登录"],
        ["The sign-in provider is not responding correctly. Existing tokens still work.", "登录服务未正常应答。令牌不受影响。"],
        ["Try again later, and check the node's log.", "稍后再试；查看节点日志。"],
    ),
    row(
        "timeout",
        503,
        ["The request timed out", "请求超时"],
        ["The request may or may not have been applied.", "请求可能已执行，也可能未执行。"],
        ["Retry with the same Idempotency-Key; it is applied only once.", "以相同的 Idempotency-Key 重试：只会执行一次。"],
    ),
    row(
        "token-expired",
        401,
        ["The token has expired", "令牌已过期"],
        ["The token has expired or is not valid yet.", "令牌已过期或尚未生效。"],
        ["Get a new token.", "获取新令牌。"],
    ),
    row(
        "too-deep",
        400,
        ["The body is nested too deeply", "请求体嵌套过深"],
        ["Objects and arrays are nested beyond the limit.", "对象与数组的嵌套层数超过上限。"],
        ["Send flat objects, as shown in the API reference.", "按参考文档发送扁平对象。"],
    ),
    row(
        "too-large",
        413,
        ["The file or request is too large", "文件或请求过大"],
        ["The body exceeds this path's size limit.", "请求体字节数超过此路径的上限。"],
        ["Send less data; `detail` gives the limit.", "减少内容；上限见 `detail`。"],
    ),
    row(
        "too-long",
        422,
        ["The text is too long", "文本过长"],
        ["A string exceeds its field's size limit; `field` names it.", "文本字节数超过字段上限；`field` 指明是哪一个。"],
        ["Shorten it, or send it in parts.", "缩短或分段发送。"],
    ),
    row(
        "too-many",
        429,
        ["Too many items", "数量过多"],
        ["The connection has reached its limit for this kind of item.", "该连接持有的数量已达上限。"],
        ["Release some first.", "先释放一些。"],
    ),
    row(
        "too-many-tokens",
        507,
        ["Too many tokens", "令牌过多"],
        ["A node holds at most 1,024 valid API tokens.", "本节点最多保留 1,024 个有效 API 令牌。"],
        ["Revoke unused tokens.", "请撤销不再使用的令牌。"],
    ),
    row(
        "too-many-values",
        400,
        ["The body has too many values", "请求体的值过多"],
        ["The total number of members and elements exceeds the limit.", "成员与元素总数超过上限。"],
        ["Split the request.", "请拆分请求。"],
    ),
    row(
        "too-slow",
        408,
        ["The upload timed out", "上传超时"],
        ["The file arrived too slowly and was not saved.", "文件传输过慢，未保存。"],
        ["Upload it again.", "请重新上传。"],
    ),
    row(
        "unauthorised",
        401,
        ["Authentication required", "需要身份验证"],
        [
            "The token is missing or invalid. For security, the response does not say which.",
            "令牌缺失或无效；出于安全考虑不作区分。",
        ],
        ["Send Authorization: Bearer with a valid token.", "发送 Authorization: Bearer 与有效令牌。"],
    ),
    row(
        "unfit",
        409,
        ["The agent cannot take this contact now", "该坐席目前无法接入此会话"],
        [
            "The agent lacks a skill or spare capacity, or the contact is no longer waiting.",
            "坐席缺少技能或空闲容量，或该会话已不在排队。",
        ],
        ["Choose another contact, or free some capacity first.", "请选择其他会话，或先释放容量。"],
    ),
    row(
        "unknown",
        404,
        ["Resource not found", "资源不存在"],
        ["This node has no such tenant, conversation or seat.", "本节点没有该租户、会话或坐席。"],
        ["Check the id, and that this is the right node.", "检查编号以及节点是否正确。"],
    ),
    row(
        "unknown-account",
        404,
        ["No such account", "没有该渠道账号"],
        ["The tenant has no channel account with this id.", "租户没有该编号的渠道账号。"],
        ["List accounts with GET accounts, or create one with PUT.", "用 GET accounts 查看列表，或用 PUT 创建。"],
    ),
    row(
        "unknown-agent",
        404,
        ["No such agent", "没有该坐席"],
        ["The roster has no agent with this id.", "名册中没有该编号的坐席。"],
        ["List agents with GET agents, or create one with PUT.", "用 GET agents 查看列表，或用 PUT 创建。"],
    ),
    row(
        "unknown-class",
        404,
        ["No such class", "没有该优先级类别"],
        ["The active policy has no such class.", "生效策略没有该类别。"],
        ["Use a class of the active policy.", "使用生效策略中的类别。"],
    ),
    row(
        "unknown-contact",
        404,
        ["No such open contact", "没有该进行中的会话"],
        ["No open contact has this id. It has ended or never existed.", "没有该编号的进行中会话：已结束或从未存在。"],
        ["Read ended contacts from the history.", "已结束的会话请在历史会话中查看。"],
    ),
    row(
        "unknown-conversation",
        404,
        ["No such conversation", "没有该会话"],
        ["The tenant has no such conversation, or it is past the retention period.", "租户没有该会话，或已超出保留范围。"],
        ["Use the id that was returned when the conversation started.", "使用发起时返回的编号。"],
    ),
    row(
        "unknown-customer",
        404,
        ["No data is stored for this customer", "没有该客户的数据"],
        ["The customer never wrote here, or was already erased.", "该客户从未在此留言，或已被抹除。"],
        ["Use the customer id shown in a conversation, or erase by conversation id.", "使用会话中给出的客户编号，或改用会话编号。"],
    ),
    row(
        "unknown-dead-letter",
        404,
        ["No such dead letter", "没有该死信"],
        ["The event was already retried, or is not a dead letter.", "已重新发送，或从来不是死信。"],
        ["List the dead letters.", "请列出死信。"],
    ),
    row(
        "unknown-field",
        422,
        ["Unknown field", "未知字段"],
        ["Unknown fields are rejected rather than ignored.", "未知字段会被拒绝，而不是被忽略。"],
        ["Remove it, or correct its name as `detail` suggests.", "删除该字段，或按 `detail` 更正名称。"],
    ),
    row(
        "unknown-file",
        404,
        ["No such file", "没有该文件"],
        ["The file does not exist, or is not in a conversation that you may read.", "文件不存在，或不在您有权读取的会话中。"],
        ["Upload it to this conversation first.", "请先为该会话上传。"],
    ),
    row(
        "unknown-inbox",
        404,
        ["No such inbox", "没有该收件箱"],
        ["No inbox has this name.", "没有该名称的收件箱。"],
        ["Check the name of the inbox.", "检查收件箱名称。"],
    ),
    row(
        "unknown-item",
        404,
        ["No such item", "该条目不存在"],
        ["There is no user, canned reply or FAQ entry of this name.", "不存在该名称的用户、快捷回复或常见问题条目。"],
        ["List them, and check the name.", "请查看列表并核对名称。"],
    ),
    row(
        "unknown-parameter",
        400,
        ["Unknown parameter", "未知参数"],
        ["Unknown parameters are rejected rather than ignored.", "未知参数会被拒绝，而不是被忽略。"],
        ["Remove it; `detail` lists the valid parameters.", "删除该参数；可用参数见 `detail`。"],
    ),
    row(
        "unknown-peak-plan",
        404,
        ["No such peak plan", "没有该预案"],
        ["The active policy has no peak plan of this name.", "生效策略中没有该名称的预案。"],
        ["List the peak plans, or add this one to the policy.", "请查看预案列表，或在策略中添加该预案。"],
    ),
    row(
        "unknown-policy",
        404,
        ["No policy to show", "没有可显示的策略"],
        ["No policy is active, or its text is not on this node.", "没有生效策略，或其文本不在本节点。"],
        ["PUT a policy.", "请 PUT 一个策略。"],
    ),
    row(
        "unknown-queue",
        404,
        ["No such queue", "没有该技能组"],
        ["The active policy has no queue of this name.", "生效策略没有该名称的技能组。"],
        ["List queues with GET queues.", "GET queues 可列出。"],
    ),
    row(
        "unknown-seat",
        404,
        ["No such seat", "没有该坐席"],
        ["The roster has no agent with this id.", "名册中没有该编号的坐席。"],
        ["List seats with GET seats.", "GET seats 可列出。"],
    ),
    row(
        "unknown-tenant",
        404,
        ["No such tenant", "没有该租户"],
        ["The tenant does not exist on this node, or this token cannot access it.", "本节点没有该租户，或令牌无权访问。"],
        ["Check the id and the token.", "检查编号与令牌。"],
    ),
    row(
        "unknown-token",
        404,
        ["No such token", "没有该令牌"],
        [
            "The API token does not exist, is no longer valid, or is not visible to you.",
            "该 API 令牌不存在、已失效，或您无权查看。",
        ],
        ["List tokens with GET /v1/tokens.", "GET /v1/tokens 可列出。"],
    ),
    row(
        "unknown-webhook",
        404,
        ["No such webhook", "没有该 webhook"],
        ["The tenant has no webhook with this id.", "租户没有该编号的 webhook。"],
        ["List the webhooks.", "请列出 webhook。"],
    ),
    row(
        "verified-only",
        403,
        ["Sign in first", "请先登录"],
        ["This inbox accepts only verified visitors.", "该收件箱只接受已验证的访客。"],
        ["Open the session with a signed identity.", "用签名身份打开会话。"],
    ),
    row(
        "weak-password",
        422,
        ["The password is too easy to guess", "密码过于简单"],
        ["It is a common password, a simple pattern or close to the login.", "该密码很常见、规律简单，或与登录名相近。"],
        ["Choose another, such as three unrelated words.", "请换一个，例如三个互不相关的词。"],
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_sorted_complete_and_apart() {
        for pair in PROBLEMS.windows(2) {
            assert!(pair[0].slug < pair[1].slug, "{} stands before {}", pair[0].slug, pair[1].slug);
        }
        for row in PROBLEMS {
            assert!((400..600).contains(&row.status), "{}", row.slug);
            assert!(row.slug.bytes().all(|b| b.is_ascii_lowercase() || b == b'-'), "{}", row.slug);
            for said in [row.title, row.means, row.remedy] {
                assert!(!said.en.is_empty() && !said.zh.is_ascii(), "{}: both languages", row.slug);
            }
        }
    }
}
