# The inbox: presence, offers, the thread and its dialogs.

## Connection and presence

state-connecting = 连接中
state-replaced = 已在别处登录
state-refused = 登录失败
banner-reconnecting = 连接中断。聊天消息会在连接恢复后发送，邮件将保留为草稿。
banner-offline = 本机已离线。会话只会保留一小段时间。
banner-stale = 连接长时间中断，页面内容可能已过时，会话可能已分配给其他坐席。
replaced = 您已在其他标签页或电脑上登录。
replaced-back = 在此继续
presence-ready = 在线
presence-paused = 小休
presence-not_responding = 未应答
presence-signed_out = 离线
go-ready = 开始接待
audio-late = 您的音频未能及时接通。请检查耳机和网络，再点击“开始接待”。
not-responding = 您错过了一个会话，点击“开始接待”后才会继续分配。
pause = 小休
pause-break = 休息
pause-lunch = 就餐
pause-meeting = 会议
pause-training = 培训
presence-busy = 忙碌
presence-offline = 离线
presence-away = 离开
away = 设为离开
away-lead = 要离开较长时间？离开期间，您负责的会话有新回复时会交给同事。

## Offers

decline-busy = 正忙
decline-not-mine = 技能不符
decline-technical = 技术故障
offer = 新会话
offer-waited = 已等待 { $time }
offer-returned = 重新分配
accept = 接待
decline = 拒绝
decline-why = 拒绝原因
offer-expiring = 已超时
offer-accepting = 正在接入…
rescinded-customer_left = 客户已离开排队。
rescinded-expired = 未及时接待，会话已退回排队。
rescinded-timed_out = 其他坐席先接待了，或该会话已改派。
rescinded-seat_gone = 该会话已撤回。
accept-failed-check = 未能接到新客户。再次发送会把这段话发给 { $name }。
accepted-behind = 已接受，新会话已加入列表；您当前仍在回复 { $name }。
offer-consult = { $name } 向您发起咨询
offer-conference = { $name } 邀请您加入会话
offers-count = { $count } 个新会话，查看下一个

## The thread

chats-none-lead = 点击“开始接待”即可接收会话，也可以从列表中选择。
chats-none-ready = 您已在线，新会话将显示在顶部栏中。
customer = 客户
customer-n = 会话 { $contact }
ai = 智能助手
agent-other = 同事
parked-interrupted = 已挂起
parked-quiet = 客户未回复
end-new-message = 会话未结束：客户刚刚发来新消息。
end = 结束会话
choose-reader = 同事正在协助您，请先选择发送对象。
unsent = 未发送
discard = 丢弃文字并关闭
customer-online = 在线
customer-offline = 已离线
details = 详情
agent-n = 坐席 { $seat }
welcome = 未打开会话
leave-chat = 退出会话
copy-link = 复制链接
copy-failed = 浏览器不允许复制。
window-closed = 回复时限已过。客户再次发来消息前，该渠道无法送达回复。
window-spent = 回复次数已用完。客户再次发来消息前，该渠道无法送达回复。
follow-up-no-reply = 客户已离开，看不到此任务中的回复。如有联系方式，请致电或发送邮件。
no-mail = 此收件箱不通过邮件发送回复，访客回到会话窗口后才能看到。
window-last = 客户再次发来消息前，该渠道只能再回复一条。
inbox = 工作台

## Snoozing, reopening and closing

kept = 该会话仍由您负责，客户回复后会自动回来。
kept-resume = 立即继续
take-over = 接手
snooze = 暂缓
snooze-lead = 会话仍由您负责，客户回复时会立即回来。
snooze-reply = 直到客户回复
snooze-hour = 一小时后
snooze-later = 三小时后
snooze-tomorrow = 明天
snooze-week = 下周
snooze-custom = 其他时间
snooze-bad-time = 请选择未来一年内的时间。
snooze-new-message = 未暂缓：客户刚刚又发来了消息。
snoozed-until = 已暂缓至 { $time }。
snoozed-reply = 已暂缓，等待客户回复。
kept-snoozed = 已暂缓至 { $time }。客户回复时会提前回来。
kept-reserved = 该会话需要再次处理，正在等待您接手。
pick = 分配给我
reopen = 重新打开
reopen-name = 重新打开与 { $name } 的会话
reopen-last = 重新打开上一个会话
close-spam = 按垃圾信息关闭
close-no-reply = 关闭，无需回复
status-waiting = 该会话尚无人接待。
status-ended = 该会话已结束。
status-automated = 该会话正由机器人或电话菜单处理。
status-scheduled = 该会话将在预定时间开始。
status-colleague = 该会话由 { $name } 负责，您无法回复。
status-other = 该会话未分配给您。
preview-hidden = 您暂时无法查看该会话
preview-hidden-lead = 分配给您或有同事提及您之后即可查看消息。
preview-file = 附件：{ $name }（仅负责的坐席可以打开）
preview-failed = 会话加载失败

## Transfers, consults and tickets

transfer = 转接
transfer-to = 转接到
invite-to = 邀请同事
invite-consult = 咨询
invite-conference = 加入会话
order-urgent = { $kind }（加急）
colleagues = 同事
queues = 技能组
queue-load = { $ready } 人在线 · { $waiting } 人排队
transfer-search = 搜索技能组或同事
invite-search = 搜索同事
transfer-note = 给同事的备注（选填）
directory-none = 没有找到同事。
directory-more = 输入姓名可查找更多同事。
directory-failed = 同事列表加载失败，正在重试…
note-from = { $name } 的备注
role-advising = 咨询
role-joined = 已加入
guest-advising = 您正在为 { $name } 提供建议，客户看不到您写的内容。
guest-on-call = 该会话由 { $name } 负责，通话中客户能听到您的声音。
guest-joined = 该会话由 { $name } 负责，客户也能看到您的回复。
order-create = 创建工单
order-lead = 输入框中的文字将作为工单备注。
invite-consult-lead = 同事可查看会话，但只能与您交流。
invite-conference-lead = 同事也可以直接回复客户。
transfer-note-hint = 请先填写再选择。客户看不到备注。

## Wrap-up

wrap-solved = 已解决
wrap-follow-up = 待跟进
wrap-no-answer = 客户无应答
wrap-spam = 垃圾消息
wrap-other = 其他
in-wrap-up = 话后处理
wrap-up = 请选择处理结果
wrap-up-left = 剩余 { $time }
wrap-up-lead = 按数字键选择。其他会话不受影响。
wrap-up-keys = 点击处理结果，或先按 Alt W 再按数字键。
summed = 智能助手生成的小结，使用前请核对。

## Commands and shortcuts

jump = 最紧急
key-internal = 在回复客户和内部消息之间切换
palette = 命令
palette-hint = 输入以搜索；↑ ↓ 选择，回车执行，Esc 关闭。
go-to = 转到 { $name }
next-chat = 下一个会话
previous-chat = 上一个会话
help = 快捷键
help-lead = 使用输入法打字时，快捷键不会触发。
key-accept = 接待会话（输入时加按 Alt）
key-decline = 拒绝会话
key-send = 发送 · 换行
key-chats = 第 1 到 9 个会话 · 下一个 · 上一个
key-overdue = 跳到最紧急的会话
key-canned = 快捷回复
key-palette = 全部命令
key-ready = 开始接待
key-pause = 小休
key-transfer = 转接
key-end = 结束会话
key-wrap = 选择处理结果
key-help = 显示快捷键
key-close = 关闭对话框
key-send-mail = 发送邮件
tag-add = 添加标签
history = 历史会话
palette-none = 没有匹配的命令。
key-search = 搜索会话列表
key-list = 转到会话列表，按空格勾选
keys-offers = 新会话与状态
keys-writing = 撰写
keys-conversation = 当前会话
keys-moving = 导航

## Failures

failed = 操作失败：{ $why }
failure-unauthorised = 令牌无效，请向管理员索取新令牌。
failure-token-expired = 令牌已过期，请向管理员索取新令牌。
failure-foreign-token = 这不是坐席令牌，请向管理员索取。
failure-not-signed-in = 您或对方坐席未登录。
failure-unknown-seat = 该坐席已不存在。
failure-unknown-queue = 该技能组已不存在。
failure-offer-gone = 该会话已超时或已撤回。
failure-claim-gone = 该会话已结束或已分配给其他坐席。
failure-not-open = 该会话已结束。
failure-refused-by-rule = 路由规则不允许此操作，技能组可能不在服务时间或排队已满。
failure-limit-reached = 已达到上限，请联系管理员。
failure-bad-field = 请检查填写的内容。
failure-contradictory = 当前会话不能执行此操作。
failure-too-long = 内容太长。
failure-media-type = 不支持此文件类型。
failure-bad-file = 文件为空或不完整。
failure-refused-file = 文件未通过安全检查。
failure-no-room = 文件存储空间已满，请联系管理员。
practice-desk = 练习工作台
failure-not-in-practice = 练习中无法使用此功能。
failure-other = 请稍后再试。
failure-cannot-pick = 您正在通话或接待量已满，或该会话已无法由您接待。如在通话，请先结束通话；否则请结束或暂缓一个会话。
failure-unfit = 该坐席或当前会话暂时无法执行此操作。
failure-too-large = 消息或文件过大。
failure-already-open = 已有通话正在进行。
failure-answer-owed = 客户正在等待回复。请先回复，或暂缓到指定时间。
failure-no-recipient = 该客户无法收到文字回复。请改写内部消息，并致电客户。
failure-unknown = 该会话已不可用。
failure-unknown-contact = 该会话已不可用。
failure-unknown-conversation = 该会话已不可用。
failure-forbidden = 您无权在该会话中执行此操作。
offer-asked = { $time } 前首次请求
my-shifts = 我的班次
upcoming-start = 下一班 { $time }
upcoming-end = { $time } 下班
upcoming-activity = { $time } { $kind }
upcoming-return = { $kind }至 { $time }
scheduled-break = 小休
scheduled-meal = 用餐
scheduled-training = 培训
scheduled-meeting = 会议
scheduled-leave = 休假
scheduled-other = 其他活动
schedule-notices = { $count } 条新通知
