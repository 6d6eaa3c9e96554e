### Chinese help. The English help is the doc comments of the argument structs.
### A message is a command's path. An attribute is a flag's long name, or a positional argument's field name with hyphens.

headings =
    .usage = 用法：
    .commands = 命令：
    .arguments = 参数：
    .options = 选项：
    .run = 运行客服中心：
    .operate = 运维与排查：
    .plan = 人力规划：
    .shell = 配置 shell：
    .choices = 可选值：
    .default = 默认：
    .variable = 环境变量：
    .more = 运行 `tidegate help 命令` 查看该命令的选项。

help = 显示本帮助，或指定命令的帮助

# Used when a command has no attribute of its own for the argument.
common =
    .help = 显示帮助
    .version = 显示版本
    .lang = 帮助、错误信息和报告的语言
    .json = 以 JSON 输出结果
    .threads = 线程数，默认为 CPU 数；不影响结果
    .report = 生成独立的 HTML 报告，语言由 --lang 决定
    .journal = 已停止节点的数据目录
    .at = 运行中节点的地址，格式为 http(s)://HOST:PORT
    .token-file = 令牌文件，第一行为管理令牌
    .wait = 等待不可用节点恢复的最长秒数
    .faq = FAQ 文件：.toml，或含 question、answer（问题、答案）两列的 .csv
    .goal = 择优指标：service-level 服务水平，abandonment 放弃率，mean-wait 平均等待，fairness 各类会话服务水平的最大差距，cost 每个已服务会话的人力成本
    .from = 输入格式：generic、genesys、calabrio、iex、connect、connect-history 或 forecast；默认根据首行识别
    .zone = 本地时间所在的时区，如 Asia/Shanghai、Europe/Berlin 或 +08:00
    .hour = 夏令时结束时重复的那一小时如何解读：first 回拨前，second 回拨后，both 文件依次包含两者
    .interval = 时段长度（分钟），用于文件未注明的情况
    .columns = 列名，以逗号分隔，用于文件没有表头或列名不同的情况；用 - 跳过某列
    .encoding = 输入文本的编码，如 utf-8、utf-16、gb18030（兼容 GBK）、big5 或 windows-1252；默认自动识别
    .sheet = 要读取的工作表；默认取表头最匹配的一个
    .dates = 03/04/2026 这类日期的顺序：dmy 日在前，mdy 月在前，ymd 年在前；文件本身能确定时无需指定
    .decimal = 1,234 和 1.234 这类数字的小数符号：point 小数点，comma 逗号；文件本身能确定时无需指定
    .map = 指明未能识别的列，格式为以逗号分隔的 NAME=COLUMN，如 offered=来话,aht=均长
    .skip-bad = 跳过无效的行，而不是中止
    .value = 指明单元格取值的含义，如 方向:来电=inbound；可重复给出
    .states-map = 指明 --agent-states 中的列，格式为以逗号分隔的 NAME=COLUMN。NAME 可为：agent state start end duration
    .states-value = 指明某个状态的含义，如 状态:待命=available 或 状态:辅导=away；可重复给出
    .events-map = 指明 --events 中的列，格式为以逗号分隔的 NAME=COLUMN，如 ds=日子,event=大促
    .where = 只使用符合条件的行，如 Queue=Sales|Support 或 Direction!=Outbound；可重复给出
    .unit = 纯数字时长的单位：ms、s、min 或 h。默认取表头中的单位；没有时，若数值合理则按秒计
    .mapping = 从 --save-mapping 保存的文件读取列、筛选、单位、日期和时区等选项
    .save-mapping = 命令成功后，将这些选项保存到文件
    .agent-states = 与通话记录配套的坐席状态记录：坐席、状态、开始时间，以及可选的结束时间或时长。给出后直接读取班次和小休，不再推断
    .available = 其他可接待或正在接待的状态，以逗号分隔
    .holidays = 将某国的法定节假日加入事件：cn（含调休工作日）、us 或 uk
    .deferred = 会话可延后处理，如邮件和工单：在 90/4h 这样的目标内，将工作均摊到营业时间
    .backlog = 配合 --deferred：开始时积压的会话数
    .faults = 最多列出的错误数；所有错误都会计数

tidegate = Tidegate（潮闸）：会话路由器与客服中心仿真器，两者使用同一套路由引擎

## Run

tidegate-demo = 在真实节点上演示客服中心一天的流量，并校验结果
    .ai = 改为运行 AI 演示：AI 坐席用中英文接待，并将部分客户转人工
    .voice = 用真实的 SIP 呼叫回放来电，坐席用 SIP 话机接听
    .week = 播放记录中的所有日期（内置记录为八天）
    .day = 要播放的日期，格式为 YYYY-MM-DD；内置记录为 1999-05-16 至 1999-05-23
    .speed = 播放倍速 [默认：480；使用 --week 时为 2880]
    .hours = 只播放这些小时，格式为 FROM-TO，如 20-22
    .dir = 将日志保存到此目录，目录须为空 [默认：临时目录]
    .picture = 图表（SVG）的输出路径
    .trace = 播放此文件而非内置生成的一周：银行的原始月度文件或 12 列 CSV，可为 gzip 压缩
    .strict = 记录中出现第一处缺陷时即停止
    .seed = 随机种子，用于补全记录中缺少的耐心、处理和话后处理时长
    .open = 在浏览器中打开一家实时运行的演示商店，直到手动停止。与 --day 等回放选项同用时，改为观看那一天的回放
    .cluster = 在本机的集群上运行，指定节点数（3 到 7），每个节点一个进程
    .kill = 运行期间三次终止主节点，并在每次之后重启
    .history = 把历史数据写入这个空的 PostgreSQL 数据库，而不是 SQLite
    .verbose = 同时显示技术细节：记录中的缺陷、各阶段延迟和完整指标表

tidegate-init = 创建空白的安装，并生成第一位管理员的链接
    .dir = 存放配置、策略和数据的目录，不存在时会创建；不会覆盖其中的任何内容
    .port = 在 127.0.0.1 上监听的端口
    .sip = SIP 监听地址，添加电话线路后才会打开。默认为所有网卡，端口比 --port 小 3000
    .allow-network = 邮箱、电话线路和 AI 模型可以位于的内网地址或网段，例如 10.1.0.0/16。可重复指定

tidegate-serve = 启动节点：路由、网页聊天、坐席工作台和管理 API
    .config = 配置文件；不指定时以演示租户启动
    .listen = 监听地址，格式为 HOST:PORT；优先于配置文件
    .dir = 数据目录，优先于配置文件；两者都未指定时使用临时目录
    .auth-failures = 每个地址每秒允许的认证失败次数，突发上限为其 20 倍。经过代理时，所有客户端共用一个地址，除非该代理已列入 http.trusted_proxies
    .wechat-sim = 添加一个模拟的微信账号，并提供模拟客户手机的网页
    .sip = 为演示租户添加一条电话线路，并在 IP:PORT 上监听 SIP。本机的主叫拨打任意号码即可接入
    .smtp = 为演示租户添加邮箱 support@shop.example，并在 IP:PORT 上监听 SMTP。回复写入数据目录
    .ai = 启动先由 AI 坐席接待的演示租户；使用指定的 FAQ，或内置的网店 FAQ
    .json = 以一行 JSON 输出启动信息

tidegate-doctor = 对照本机及所用服务检查配置，不作任何更改
    .config = 配置文件
    .listen = 监听地址，格式为 HOST:PORT；优先于配置文件
    .dir = 数据目录，优先于配置文件
    .timeout = 全部检查的总时限（秒）；未完成的检查视为失败

tidegate-config = 检查或解释配置，或输出示例和 Schema
tidegate-config-check = 检查配置及其策略，列出每处错误的文件、行号和字段
    .file = 配置文件
tidegate-config-explain = 显示每项设置的值及其来源：文件、环境变量或默认值
    .file = 配置文件
tidegate-config-export = 把运行中节点的一个租户写成配置文件，不含密钥
    .dir = 存放文件的新目录或空目录
    .tenant = 租户编号
tidegate-config-schema = 输出配置文件的 JSON Schema
    .scenario = 改为输出仿真场景的 Schema
    .policy = 改为输出路由策略的 Schema
tidegate-config-example = 输出带注释的示例配置
    .policy = 改为输出该配置引用的示例策略

tidegate-answers = 检查并测试 AI 坐席使用的 FAQ
tidegate-answers-check = 检查 FAQ 并按行列出问题；有问题时退出码为 1
tidegate-answers-ask = 显示 FAQ 对某个问题的回答；没有把握时不回答
    .question = 问题
    .embeddings = 使用此地址（/embeddings 之前的部分）上兼容 OpenAI 的服务，或此文件夹、数据目录中的模型，按语义匹配
    .embeddings-model = 向量模型的名称；服务提供多个模型时填写
    .embeddings-key-file = 第一行为该服务 API 密钥的文件
    .answer-similarity = 直接作答所需的最低余弦相似度，0 到 1
    .answer-lead = 直接作答至少需领先下一条目多少，0 到 1
    .offer-similarity = 作为候选条目的最低余弦相似度，0 到 1
tidegate-answers-try = 用已停止节点的历史会话测试 FAQ：多少会转人工、何时转、为什么
    .log = 已停止节点的数据目录
    .tenant = 租户编号；默认为所有租户
tidegate-answers-compare = 用历史消息对比两份 FAQ 或配置：新增、不再回答和有变化的回答
    .before = 现有设置：FAQ 文件，或含 AI 坐席的配置文件
    .after = 修改后的设置，两种形式均可
    .log = 使用已停止节点的此数据目录中的客户消息
    .questions = 使用此 CSV 文件中的问题。列为 question；要计算准确率，再加 expected（条目编号或意图）
    .from = 起始日期，如 2026-11-11，或 RFC 3339 时间
    .to = 配合 --at：最后一天，如 2026-11-11，或 RFC 3339 时间（不含）
    .zone = 日期所在的时区，如 Asia/Shanghai；默认为 UTC
    .tenant = 租户编号，有多个租户时需要
    .ai = AI 坐席的名称，配置中有多个时需要
    .messages = 使用最近的多少条消息
    .send-to-models = 同意将消息发送给两边的大模型和向量模型
    .max-lost = 不再回答的消息超过此数量时，退出码为 1
    .max-changed = 回答有变的消息超过此数量时，退出码为 1
    .max-wrong = 修改后答错的已标注问题超过此数量时，退出码为 1
    .max-failed = 请求失败的消息超过此数量时，退出码为 1
tidegate-answers-install-model = 安装内置向量模型，节点的 AI 坐席据此按语义匹配问题。需下载 480 MB
    .dir = 节点的数据目录；节点可以正在运行
    .from = 复制此文件夹中的 sentence-transformers 模型，不下载任何内容
tidegate-answers-judged = 从已停止的节点导出坐席对 AI 草稿的评判（JSON Lines）：问题、草稿、评判和实际发送的内容
    .dir = 节点的数据目录

tidegate-forms = 检查 AI 坐席使用的引导式表单
tidegate-forms-check = 遍历表单的每条路径并按行列出问题；有问题时退出码为 1
    .form = 表单的 TOML 文件
    .policy = 同时对照此策略检查技能组和优先级

tidegate-api = 导出 HTTP API 的 OpenAPI 文档和错误参考
tidegate-api-openapi = 输出 OpenAPI 3.1 文档
tidegate-api-problems = 以 Markdown 输出所有错误类型的参考
    .dir = 改为向此目录写入文件，每种错误类型一页；目录不存在时自动创建

tidegate-completions = 输出 shell 的命令补全脚本
    .shell = shell 的种类
tidegate-man = 为每个命令生成 man 手册页
    .dir = 输出目录，例如 ~/.local/share/man/zh_CN/man1；不存在时自动创建

tidegate-mail = 测试邮件渠道的连接
tidegate-mail-check = 测试配置文件中每个邮箱的登录、文件夹和发信。不会收取邮件；不加 --to 也不会发出邮件
    .config = 配置文件
    .mailbox = 只测试此名称的邮箱
    .to = 同时向此地址发送一封测试邮件
    .json = 以 JSON 输出结果

tidegate-wechat-sim = 运行微信平台模拟器，无需账号即可测试
    .listen = 监听地址，格式为 HOST:PORT
    .callback = 节点的回调地址，格式为 http://HOST:PORT/v1/callbacks/NAME；也可稍后通过 POST /sim/callback 设置
    .kind = 模拟的账号类型：official 公众号，mini-program 小程序，kefu 微信客服
    .mode = 推送的加密方式：plain 明文模式，compatible 兼容模式，safe 安全模式
    .json-pushes = 以 JSON 而非 XML 推送
    .id = 账号的 AppID 或 CorpID
    .open-kfid = 微信客服账号的 ID
    .secrets = 含两行的文件：第一行为账号密钥，第二行为以空格分隔的回调 Token 和 EncodingAESKey
    .duplicates = 重复推送的百分比
    .reorder = 乱序推送的百分比
    .tries-apart-ms = 推送被立即拒绝后，重试前等待的毫秒数
    .seed = 重复和乱序的随机种子
    .script = 执行脚本（每行一个 JSON 对象），然后退出
    .load = 施加负载后退出：客户数、每位客户的消息数和每秒消息数，如 100x20@500
    .json = 以 JSON 输出监听地址和最终报告

## Operate

tidegate-drill = 峰值演练：通过全部渠道向真实节点回放场景，并逐个核对会话
    .scenario = 场景文件或工作簿，与 simulate 相同
    .against = 运行中的节点，格式为 http(s)://HOST:PORT，多个以逗号分隔；不指定则自行启动节点
    .prepare = 将 --against 所需的配置写入 --dir 后退出
    .dir = 配置目录 [默认：drill-setup]；自行启动节点时，将其数据保存在此目录
    .token-file = 令牌文件，第一行为管理令牌 [默认：--dir 中的 admin.token]
    .tenant = 配合 --prepare：演练租户的编号
    .host = 配合 --prepare：节点访问演练机器所用的 IP 地址
    .port = 配合 --prepare：五个连续端口中的第一个
    .scale = 到达量和坐席人数的倍数
    .speed = 每个真实秒对应的场景秒数
    .channels = 各渠道的客户权重
    .widget = 网页客户发出哪种请求：当前挂件的（current）、旧版挂件的（old），或只有会话和 WebSocket（none）
    .returning = 带着访客 ID 和浏览器缓存回访的网页客户比例
    .rush = 加入一次集中进线：这么多个页面事先打开，并同时发起会话
    .rush-at = 配合 --rush：场景时钟上的时刻，或距场景开始的时长，如 90min
    .seed = 随机种子，默认使用场景中的种子
    .cluster = 在本机启动集群，指定节点数（3 到 7）
    .kill-leader = 在峰值时强制终止主节点，两秒后重启
    .shard = 只运行 N 份中的第 I 份；第 1 份还负责坐席、微信、邮件和语音
    .start-at = 开始时间，以 Unix 秒表示；各分片须相同
    .find-limit = 逐级提高峰值负载，直到节点跟不上，并报告拐点
    .step = 配合 --find-limit：每级持续的秒数
    .steps = 配合 --find-limit：最多运行的级数

tidegate-cluster = 创建集群、查看状态，以及添加、移除或下线节点
tidegate-cluster-init = 为本机上的集群或 Helm chart 生成密钥、令牌和各节点的配置
    .dir = 输出目录；其中不能已有集群
    .nodes = 每个分片的节点数。三个节点可容忍一个故障，五个可容忍两个
    .cells = 每个分片的单元数。每个单元负责 `cell` 设置指向它的租户
    .shards = 分片数。每个分片保存一部分租户
    .edges = 边缘节点数。边缘节点只保持客户端连接，不保存数据
    .helm = 生成 Helm chart 的参数及其 Secret 的文件，而不是配置文件
    .port = 起始端口。各节点在连续的 TCP 端口上服务客户端，并在相同编号的 UDP 端口上互相通信
tidegate-cluster-keys = 生成节点的 NAME.crt 和 NAME.key，并输出需加入每份配置的内容
    .name = 节点名称
    .dir = 输出目录
    .days = 证书有效天数
tidegate-cluster-status = 显示主节点、各节点及复制进度；集群无法服务时以失败退出
tidegate-cluster-join = 在配置文件（包括新节点自己的）的节点列表中添加节点；运行中的节点重载后生效
    .name = 新节点的名称
    .address = 其他节点访问它的 UDP 地址
    .key = 其密钥指纹，即 `cluster keys` 的输出
    .gateway = 列为网关：服务客户端，但不参与投票
    .edge = 列为边缘节点：只保持客户端连接，不保存数据
    .shard = 所属分片；新的分片会一并加入。默认为分片 1
    .config = 要修改的配置文件；本机的每个节点各指定一次
tidegate-cluster-remove = 等到其余节点可以独立服务后，从它们的配置中移除某个节点
    .name = 要移除的节点名称
    .config = 要修改的配置文件；本机的每个节点各指定一次
tidegate-cluster-upgrade = 等到 --at 指定的节点可以安全停止，并显示各节点的版本；每次重启前运行
tidegate-cluster-move = 让 --at 指定的节点成为某单元的主节点，或将租户迁入某单元或分片；不丢数据，不断连接
    .cell = 单元编号；与 --shard 同用时，默认为负载最低的单元
    .shard = 将租户迁入此分片，并等到迁移结束；两个分片须使用同一个 PostgreSQL 数据库
    .cancel = 在数据仍在复制时，取消该租户向其他分片的迁移
    .tenant = 将此租户及其进行中的会话迁入该单元，主节点不变
tidegate-cluster-rebalance = 根据各租户最近十分钟的会话量，建议能使各分片负载均衡的迁移
    .apply = 逐个执行这些迁移
tidegate-cluster-rebuild = 多数节点永久丢失数据后，用一个已停止节点的数据重建集群
    .data-dir = 幸存节点的数据目录
    .removals-from = 密钥副本或备份；其中的抹除、退订和用户移除可能是幸存节点所缺少的。可重复
tidegate-cluster-drain = 平滑下线 --at 指定的节点：先移交主节点，再关闭连接，最后退出

tidegate-backup = 备份整个部署或一个节点的数据目录，节点无需停止
    .data-dir = 运行中或已停止节点的数据目录。使用 --at 时则为备份目标
    .at = 通过此地址（http(s)://HOST:PORT）上运行中的节点备份整个部署
    .token-file = 第一行为管理令牌的文件
    .to = 目标目录（须不存在或为空），或 s3://BUCKET/PREFIX
    .keys = 将消息加密密钥单独保存到此目录并替换上一份，使抹除对所有备份生效。不指定 TO 时只备份密钥
    .json = 以 JSON 输出摘要

tidegate-restore = 校验备份，并将其恢复到新的数据目录
    .backup = 备份目录，或 s3://BUCKET/PREFIX
    .data-dir = 要恢复到的数据目录，须不存在或为空
    .tenant = 只把该租户（其分片已丢失它的数据）恢复到运行中的部署
    .at = 运行中节点的地址，形如 http(s)://HOST:PORT
    .token-file = 第一行为管理令牌的文件
    .rehearse = 只演练：在隔离状态下启动副本，报告其内容，然后删除
    .config = 与 --rehearse 一起使用时，某个节点的配置文件。集群的备份需要其中的机密
    .shard = 要恢复的分片（备份含多个分片时）
    .node = 将使用该目录的节点（如果不是 `backup --at` 取得该分片的节点）
    .keys = 加密密钥所在的目录（如果是单独备份的）
    .without-keys = 不恢复加密密钥；消息将无法读取
    .removals-from = 较新的备份或数据目录，其中的抹除、退订和用户移除同样适用于恢复后的节点。可重复
    .json = 以 JSON 输出摘要

tidegate-erase = 永久抹除某位客户的消息
    .customer = 抹除对象：API 中的客户编号（16 位十六进制）、会话编号（32 位）、以 + 开头的电话号码、邮箱地址，或 name:ID（ID 为您自己的客户编号）
    .dir = 已停止的单机节点的数据目录
    .at = 运行中节点的地址，格式为 http(s)://HOST:PORT；集群中任一节点均可
    .token-file = 配合 --at：令牌文件，第一行为有权抹除客户的令牌
    .linked = 同时抹除其他渠道上通过已验证身份关联的会话
    .tenant = 租户编号；有多个租户时必须指定
    .json = 以 JSON 输出被抹除的会话

tidegate-history = 把节点的历史数据从 SQLite 迁移到 PostgreSQL，或在恢复后将其回退
tidegate-history-rewind = 恢复单个分片后，删除其租户在 PostgreSQL 中晚于备份的数据。其他分片的数据不变
    .config = 配置文件，须已设置 history.url
    .dir = 数据目录，优先于配置文件
    .json = 以 JSON 输出摘要
tidegate-history-migrate = 把已停止节点的 SQLite 历史数据复制到 history.url 指定的空 PostgreSQL 数据库，并校验
    .config = 配置文件，须已设置 history.url
    .dir = 数据目录，优先于配置文件
    .json = 以 JSON 输出摘要

tidegate-audit = 校验或显示管理操作的审计日志
tidegate-audit-verify = 校验哈希链并指出第一条无效记录；存在无效记录时退出码为 1
    .dir = 节点的数据目录
    .head = 先前保存的链头，格式为 NUMBER:HASH；它必须仍在链上
tidegate-audit-show = 显示审计记录，每行一条
    .dir = 节点的数据目录
    .after = 只显示此编号之后的记录
    .json = 按存储的原样输出，每行一个 JSON 对象

tidegate-journal = 校验、查看或导出已停止节点的日志
tidegate-journal-verify = 读取全部日志并报告损坏之处；有损坏时退出码为 1
tidegate-journal-inspect = 汇总日志的内容
tidegate-journal-export = 将每个条目输出为一行 JSON，不含消息正文

tidegate-replay = 重放已停止节点的日志以校验，或试算另一种策略
    .policy = 估算使用此策略文件时的结果，附置信区间；可多次指定
    .tenant = 租户编号；有多个租户时必须指定
    .within = 服务水平的时间阈值，如 20s 或 2min
    .reps = 每种策略的重复仿真次数
    .seed = 随机种子，用于补全日志未记录的数值

tidegate-explain = 解释某个会话是如何分配的，以及原因
    .contact = 会话（contact）编号：API 和事件中的十进制形式，或坐席协议中的十六进制形式（加 0x 前缀）
    .dir = 已停止节点的数据目录，或运行中节点数据目录的副本
    .tenant = 租户编号；有多个租户时必须指定
    .rows = 每个列表最多显示的坐席或会话数
    .json = 以 JSON 输出，格式与 API 相同

tidegate-report = 按日期范围生成运行中节点的技能组、坐席或渠道报表
    .subject = 每行的统计对象：queues 技能组，agents 坐席，channels 渠道
    .tenant = 租户编号；有多个租户时必须指定
    .from = 第一天，如 2026-11-11；或 RFC 3339 时间。默认与最后一天相同
    .to = 最后一天；或 RFC 3339 时间（不含该时刻）。默认为今天
    .zone = 日期和时段所用的时区，如 Asia/Shanghai；默认为 UTC
    .interval = 按此长度的时段分行统计
    .queue = 只统计此技能组
    .channel = 只统计此名称或编号的渠道账号，或此类型的全部账号，如 email
    .agent = 只统计此编号的坐席
    .within = 服务水平的时间阈值（秒）；默认为各技能组的目标
    .output = 将全部列写入 .csv、.xlsx 或 .json 文件
    .json = 以 JSON 输出全部列

tidegate-review = 按质检规则检查节点的全部会话
    .at = 改为读取运行中节点的历史数据，地址格式为 http(s)://HOST:PORT
    .token-file = 配合 --at：令牌文件，第一行为管理令牌
    .to = 配合 --at：最后一天，如 2026-11-11；或 RFC 3339 时间（不含该时刻）
    .from = 配合 --at：第一天，如 2026-11-01；或 RFC 3339 时间
    .zone = 配合 --at：--from 和 --to 所用的时区，如 Asia/Shanghai；默认为 UTC
    .dir = 已停止节点的数据目录
    .rules = 质检规则（TOML）；参见 examples/review/rules.toml
    .tenant = 租户编号；默认为所有租户
    .rows = 列出的问题数，最严重的在前；默认 20 条，使用 --json 时为全部。所有问题都会计数
    .check = 存在不低于此严重度的问题时退出码为 1：notice、minor、major 或 critical

tidegate-outcomes = 根据节点的历史数据或日志，统计服务水平、解决率和满意度
    .at = 改为读取运行中节点的历史数据，地址格式为 http(s)://HOST:PORT
    .token-file = 配合 --at：令牌文件，第一行为管理令牌
    .to = 配合 --at：最后一天，如 2026-11-11；或 RFC 3339 时间（不含该时刻）
    .from = 配合 --at：第一天，如 2026-11-01；或 RFC 3339 时间
    .zone = 配合 --at：--from 和 --to 所用的时区，如 Asia/Shanghai；默认为 UTC
    .dir = 已停止节点的数据目录
    .tenant = 租户编号；默认为所有租户
    .within = 服务水平的时间阈值（秒）
    .learn = 根据服务结果，更新此配置中各 AI 坐席的 `trust` 文件；意图名称取自其 FAQ
    .check = 某类客户得到的服务明显差于其他客户时，退出码为 1

## Plan

tidegate-example = 列出内置的示例场景，或输出其中一个
    .name = 要输出的示例名称；`list` 列出全部
    .out = 改为将场景及配套的策略或班表写入此目录
    .json = 以 JSON 输出列表

tidegate-simulate = 仿真一个场景：服务水平、等待时长和占用率，附置信区间
    .scenario = 场景（TOML）或规划工作簿（.xlsx）；对工作簿，结果会写入新的工作表
    .reps = 独立重复仿真的次数，默认取场景中的设置；使用 --precision 时为上限
    .precision = 总体平均等待和服务水平的置信区间达到此相对半宽时停止，如 0.01
    .shard = 只运行 N 份中的第 I 份；用 `tidegate merge` 合并
    .seed = 随机种子；默认取场景中的设置
    .antithetic = 使用对偶变量法：成对运行互为镜像的仿真以减小方差
    .verify = 重新运行 --json 的结果或 --report 的报告并比对；不一致时退出码为 1
    .steady = 增加稳态分析：MSER-5 预热期、批均值法（一次仿真即可）和 Erlang 控制变量
    .check = 场景 `fairness` 表中的目标未达成时，退出码为 1
    .json = 以 JSON 输出指标、分布和各次仿真的结果

tidegate-planner = 在浏览器中完成预测、人力测算和排班，无需节点
    .listen = 监听地址，格式为 HOST:PORT；若不是回环地址，输出的链接会带有访问密钥（默认 127.0.0.1:8070，被占用时改用空闲端口）
    .dir = 保存文件、预测和排班的目录（默认 ~/.local/share/tidegate/planner）
    .no-open = 不打开浏览器
    .json = 以一行 JSON 输出地址，且不打开浏览器

tidegate-plan = 求出满足场景服务目标的人力配置和班次
    .scenario = 含 `plan` 表的场景（TOML），或含目标的规划工作簿（.xlsx）
    .seed = 随机种子；默认取场景中的设置
    .peak = 缩放场景中的促销活动，使峰值为平时的指定倍数，如 3x、5x 或 8x
    .why = 按原因分解所需人数：针对某个时段（10:30）、某个坐席组，不带值则针对整个计划
    .order = 按此顺序计算 --why 的各项原因，而不是对所有顺序取平均。以逗号分隔：randomness、abandonment、pooling、concurrency、variation、shrinkage；未列出的排在最后
    .output = 写出已配置人力的场景，可直接用于 `simulate`；`plan` 表定义了班次类型时包含排班
    .map = 指明 --roster 或 --keep 中的列，格式为以逗号分隔的 NAME=COLUMN，如 agent=员工,start=起,end=止
    .people-map = 以同样方式指明 --people 中的列
    .roster = 不做规划，而是评估其他工具的班表（表格：agent、group、activity、start、end）
    .shrinkage = 计薪时间中无法接待会话的比例，如 30%；取代各坐席组自己的损耗
    .max-occupancy = 任一时段的占用率上限，如 85%
    .min-agents = 每个有来量的时段中，能接待该业务的最少坐席数
    .fte-hours = 一个 FTE 每周的计薪工时；默认取工作簿中的设置，否则为 40
    .people = 为这些人员排班（表格：姓名、组、最少工时、最多工时、可排星期、可排时段、休假）
    .by-agent = 按实际日期为每名坐席编排其一周的班次；使用随后六个选项或人员表中的排班模式列时自动启用
    .same-start = 每名坐席一周内的上班时间相同，或相差不超过指定的分钟数
    .days-off-together = 每名坐席每周连休两天
    .max-days = 每周最多工作天数
    .paid-hours = 最少工时、最多工时和输出的工时都计入带薪小休
    .keep = 保留这些班次并在其基础上排班：锁定的班次，以及相邻各周的班次（表格格式同 --roster）
    .zone = 时区，如 Europe/Berlin；夏令时切换时班次保持当地上班时间不变
    .quick = 只对 --roster 做少量仿真，且每次使用相同的客户，用于比较修改前后的效果；未达标不算失败
    .need = 为其他排班工具写出 need.json：各时段、各技能组合增加一名坐席的边际价值
    .rules = 为其他排班工具写出 rules.json：班次类型、人员和约束
    .write-roster = 写出班表，每名坐席的每项活动一行；格式为 CSV，文件名以 .parquet 结尾时为 Parquet
    .calendar = 以 iCalendar 格式写出班表，每名坐席的每个班次一个日程
    .workbook = 将方案写成新的工作簿（.xlsx），含图表、班次和按人按日的排班表
    .report = 生成独立的 HTML 报告，语言由 --lang 决定；包含 --why 的分解
    .json = 以 JSON 输出计划及其全部指标

tidegate-compare = 在完全相同的流量下比较多种策略或场景
    .scenarios = 场景（TOML）；指定多个即可互相比较
    .policy = 用于运行场景的策略文件，可多次指定；默认为场景自带的策略
    .indifference = 择优指标上值得区分的最小差异，如 0.01（一个百分点）或 2（秒）；默认为半个百分点、1 秒或成本的 1%
    .reps = 每个候选方案都要运行的仿真次数；默认取第一个场景中的设置
    .most = 单个候选方案的仿真次数上限；达到后仍分不出优劣即结束
    .seed = 随机种子；默认取第一个场景中的设置

tidegate-tune = 针对某个场景优化路由策略的参数
    .scenario = 场景（TOML）
    .policy = 初始策略，默认为场景自带的策略；优化其权重、优先量、斜率和各步骤时长
    .output = 优化后策略的输出文件
    .weigh = 目标的权重，格式为 GOAL=WEIGHT，可多次指定。目标同 `compare --goal`；比例用小数表示（0.01 为一个百分点），等待以秒计
    .reps = 每个候选策略的仿真次数
    .looks = 最多评估的候选策略数
    .finals = 入围策略的仿真次数，使用搜索中未出现过的流量
    .seed = 随机种子；默认取场景中的设置

tidegate-calibrate = 根据您的会话或话务记录，拟合到达率、处理时长和耐心
    .at = 改为读取运行中节点的历史数据，地址格式为 http(s)://HOST:PORT
    .token-file = 配合 --at：令牌文件，第一行为管理令牌
    .to = 配合 --at：最后一天，如 2026-11-11；或 RFC 3339 时间（不含该时刻）
    .from = 配合 --at：第一天，如 2026-11-01；或 RFC 3339 时间
    .tenant = 配合 --at：租户编号；有多个租户时必须指定
    .records = 按时间排序的记录：文件，或已停止节点的数据目录
    .format = 记录的格式：bank 银行话务记录，csv 表格（CSV、XLSX、Parquet，或 Asterisk 的 queue_log 和 CDR），journal 节点日志；默认自动识别
    .map = 以逗号分隔的 NAME=COLUMN 指明未能识别的列。NAME 可为：time date class outcome wait_s answered handle_s talk_s hold_s wrap_s total_s（含等待）ended agent customer priority direction。用 served=VALUE|VALUE、abandoned=、left= 和 high= 映射单元格的值
    .zone = 客服中心所在的时区，用于换算 UTC 时间戳，如 Asia/Shanghai、Europe/Berlin 或 +08:00；默认为 UTC
    .hour = 夏令时结束时重复的两个小时保留哪一个：first 回拨前，second 回拨后
    .interval = 每周话务曲线的时段长度（分钟）
    .seed = 自助法置信区间的随机种子
    .findings = 每个文件最多列出的数据问题数；所有问题都会计数
    .strict = 有任何一行被拒绝时，退出码为 3
    .skip-bad = 即使无效的行超过记录的 2 %，也跳过它们
    .chat = 这些会话是在线聊天；没有等待时长的记录中，时间即坐席接入的时间
    .output = 写出典型一天的场景，可直接用于 `simulate`
    .weekday = 场景对应星期几；默认为最繁忙的一天
    .week = 写出从星期一开始的一整周，而不是一天
    .config = 节点配置；日志中 AI 意图的名称取自其 FAQ
    .json = 以 JSON 输出全部拟合结果

tidegate-forecast = 根据历史数据，按时段预测会话量
    .at = 改为读取运行中节点的历史数据，地址格式为 http(s)://HOST:PORT
    .token-file = 配合 --at：令牌文件，第一行为管理令牌
    .to = 配合 --at：最后一天，如 2026-11-11；或 RFC 3339 时间（不含该时刻）
    .tenant = 配合 --at：租户编号；有多个租户时必须指定
    .from = 输入格式：generic、genesys、calabrio、iex、connect、connect-history 或 forecast；默认根据首行识别。配合 --at 时为第一天，如 2026-09-01，或 RFC 3339 时间
    .interval = 时段长度（分钟），用于文件未注明的情况。配合 --at 时可为 5、15、30（默认）、60 或 1440
    .history = 按时段的历史来量、通话记录或工单导出文件；多个文件合为一份历史
    .chat = 没有渠道列的通话记录中，会话均为在线会话，坐席可同时接待多个
    .answer-map = 以同样方式指明 --answer 中的列
    .sparse = 将没有数据行的时段视为零，而不是缺失
    .queue = 只预测此技能组；可多次指定
    .days = 预测天数；默认为一周，或场景的长度
    .begin = 预测的第一天，如 2026-11-09；默认为历史数据的次日。只使用此前的数据
    .today = 日内修正：将历史的最后一天视为未结束，并预测其余时段
    .events = 过去和未来的特殊日期（表格：ds、event）；同名事件按其以往的影响预测
    .judge = 留作准确度检验的周数
    .answer = 其他引擎的预测（unique_id、ds，加上 y、path_id 与 y，或 q05 等）；过去的日期用于评分，未来的日期用作预测
    .scenario = 按技能组名称，用预测替换此场景的到达量和 AHT；需同时指定 --output
    .keep-aht = 保留场景原有的处理时长，不使用预测的 AHT
    .output = 将预测写入 .csv 文件，可用于 `staff`；指定 --scenario 时写出更新后的场景，可用于 `simulate` 和 `plan`
    .paths = 以 CSV 写出整天的样本路径：unique_id、ds、path_id、y
    .samples = 样本路径的数量
    .seed = 样本路径的随机种子

tidegate-capacity = 规划最长 18 个月的每周 FTE 和招聘
    .history = 按时段或按天的历史来量，或通话记录；满一年可得出季节性，满 60 周可得出增长率
    .sparse = 将没有数据行的时段视为零，而不是缺失
    .weeks = 规划的周数，最多 79（18 个月）
    .begin = 规划的第一天；默认为历史数据之后的周一。只使用此前的数据
    .target = 每个时段的服务水平目标：80/20 表示 80 % 在 20 秒内接通；没有其他目标时默认为 80/20
    .max-asa = 平均应答速度（ASA）上限，如 30（秒）或 2min
    .max-abandon = 放弃率上限，如 5%；需要给出耐心
    .open = 配合 --deferred：营业时间，如 '周一-周五 09:00-18:00, 周六 10:00-14:00'
    .backlog-weeks = 用几周清空积压
    .aht = 平均处理时长（AHT），含话后处理，如 5min；默认取自历史数据
    .patience = 客户放弃前的平均等待时长；给出后使用 Erlang A 而不是 Erlang C
    .max-occupancy = 占用率上限，如 85%
    .open-hours = 每天的营业小时数，用于只有每日总量的历史数据；来量在其中均匀分布
    .events = 过去和未来的促销及节假日（表格：ds、event）
    .event-factor = 事件来量是普通日的多少倍，如 double-11=4；默认按其以往的影响
    .growth = 来量的年增长率，如 10% 或 -5%；默认取自历史数据
    .season = 从一月起的十二个月度系数，以逗号分隔；默认取自历史数据
    .fte = 第一周已完成培训的 FTE；默认为该周所需的人数
    .fte-hours = 一名全职坐席每周的带薪小时数
    .shrinkage = 损耗率，即休假、小休和培训占带薪时间的比例，如 30%
    .attrition = 每月离职的坐席比例，如 3%
    .training-weeks = 新员工从入职到开始接待的周数
    .class-every = 两期培训班开班间隔的周数
    .class-size = 每期培训班的人数上限；需求更大时提前招聘
    .temporary-for-events = 事件带来的额外工作由临时人员承担，不为此招聘
    .output = 同时将各周写入 .csv 或 .xlsx 文件

tidegate-erlang = 用 Erlang B、C 或 A 公式计算单个技能组的人力和等待
    .model = b：不排队，受阻的会话直接损失。c：客户一直等待。a：客户耐心耗尽后放弃
    .arrivals = 到达率，如 4.2/min、250/h 或 100/30min。使用 --interval 时每个时段一个，以逗号分隔
    .interval = 时段长度（假定一天开始时系统为空）：按 SIPP、滞后 SIPP 和修正负荷法计算各时段人力
    .slow-down = 用于在线聊天：坐席同时接待 1、2、…个会话时 --aht 的倍数，如 1,1.35,1.7；列表长度即并发上限
    .aht = 平均处理时长（AHT），含话后处理，如 2min、90s 或 1h30m
    .agents = 坐席数，可为小数；默认为达到目标所需的人数
    .patience = 客户放弃前的平均等待时长（模型 a）
    .awt = 服务水平的时间阈值；默认取 --target 的阈值，否则为 20 秒
    .target = 服务水平目标，如 80/20s；据此计算所需人数
    .of = --target 所用的服务水平口径：依次为阈值内接通/请求量、阈值内接通/接通量、阈值内接通或放弃/请求量
    .max-asa = 平均应答速度（ASA）上限
    .max-abandon = 放弃率上限，如 5%
    .max-waiting = 需要排队的会话比例上限；同时显示平方根法则的结果
    .max-block = 阻塞率上限（模型 b）
    .max-occupancy = 占用率上限，如 85%
    .shrinkage = 损耗率，即排班时间中坐席不可用的比例，如 30%；同时显示排班人数和 FTE
    .open-hours = 每周需要这些坐席的小时数，用于计算 FTE；默认等于 --fte-hours
    .fte-hours = 一名全职坐席每周的带薪小时数，默认为 40
    .check = 不做计算，而是用参考值表校验公式，并显示每列的最大误差

tidegate-staff = 根据预测或通话记录计算各时段所需坐席
    .chat = 没有渠道列的通话记录中，会话均为在线会话；据此拟合坐席同时接待的数量
    .files = 分时段的来量和 AHT，或通话记录：CSV、TSV、XLSX 或 Parquet
    .target = 每个时段的服务水平目标：80/20 表示 80 % 在 20 秒内接通；没有其他目标时默认为 80/20
    .max-asa = 平均应答速度（ASA）上限，如 30（秒）或 2min
    .max-abandon = 放弃率上限，如 5%；需要给出耐心
    .open = 配合 --deferred：营业时间，如 '周一-周五 09:00-18:00, 周六 10:00-14:00'；默认为文件中的所有时段
    .backlog-days = 用几个营业日清空积压；默认为全部
    .turns = 配合 --deferred：每个会话的平均回复轮数，如 2.5；每轮耗时一个 AHT；默认为 1
    .reply-after = 从坐席回复到客户再次来信的平均营业时长；默认为 2h
    .assignee-wait = 后续轮次等待原坐席的营业时长；默认为 8h
    .patience = 客户放弃前的平均等待时长，如 120（秒）或 2min；使用通话记录时自动拟合
    .shrinkage = 损耗率，即排班时间中坐席不可用的比例，如 30%；替代文件中的损耗率列
    .max-occupancy = 占用率上限，如 85%
    .concurrency = 一名坐席同时接待的会话数
    .slow-down = 用于在线聊天：坐席同时接待 1、2、…个会话时 AHT 的倍数，如 1,1.35,1.7
    .aht = 平均处理时长（AHT），含话后处理，如 300（秒）或 5min；替代文件中的值
    .queue = 只计算时段数据文件中的这个技能组；可重复给出
    .pool = 所有技能组共用坐席，而不是各自配备
    .fte-hours = 一名全职坐席每周的带薪小时数
    .hourly-cost = 每个排班小时的成本
    .method = 在岗人数采用的方法；给出 --patience、使用通话记录或 `forecast` 写出的文件时默认为 simulated，否则为 erlang-c
    .no-simulation = 只使用 Erlang 公式
    .reps = 仿真的重复次数，默认按来量取 48 至 600；次数越多，方案越精简
    .seed = 随机种子
    .output = 将结果写入 .csv、.xlsx、.html 或 .json 文件，- 表示以 CSV 写到标准输出；可重复给出

tidegate-backtest = 用自己的通话记录检验仿真器以及 Erlang C 和 A
    .files = 通话记录，每个会话一行，须含坐席列；多个文件视为同一份记录
    .fit-weeks = 用记录开头的几周拟合，其余用于预测；默认为前一半，配合 --rolling 时为两周
    .rolling = 每周均由前两周预测，并按周、按月、按负荷显示误差
    .chat = 没有渠道列的记录中，会话均为在线会话；没有等待时长的记录中，时间即坐席接入的时间
    .within = 服务水平的时间阈值，如 20（秒）或 2min
    .days = 同时显示每个预测日
    .reps = 每个预测日的重复次数
    .seed = 随机种子

tidegate-levels = 从通话记录中学习各坐席擅长的技能组，并仿真其收益
    .files = 通话记录，每个会话一行，须含坐席列，最好含客户列；多个文件视为同一份记录
    .learn-weeks = 用记录开头的几周学习，其余只用于检验；默认为三分之二的天数
    .chat = 没有渠道列的记录中，会话均为在线会话；没有等待时长的记录中，时间即坐席接入的时间
    .ai = 记录中属于 AI 坐席的坐席。可重复
    .within = 服务水平的时间阈值，如 20（秒）或 2min
    .widening-max = 坐席占用率的差距最多可扩大的百分点数
    .estimates = 同时显示每位坐席的估计值
    .policy = 要写入等级的策略
    .output = 等级获得推荐时，写入该策略的文件
    .seat = 坐席的坐席号（记录中是姓名而非坐席号时）。可重复
    .seed = 随机种子

tidegate-intervals = 转换时段数据文件：Genesys、Calabrio、NICE IEX、Amazon Connect 等
tidegate-intervals-convert = 将时段数据文件转换为另一系统的格式
    .from-file = 输入：任一受支持格式的文本文件、工作簿或 Parquet
    .to-file = 输出：.csv、.txt、.xlsx 或 .parquet；- 表示标准输出
    .to = 输出格式；默认为 generic
    .to-zone = 输出的时区（与输入不同时）
    .to-columns = IEX 输出文件的列，以逗号分隔
    .write-encoding = 输出文本的编码；utf-8-bom 便于 Excel 识别
    .round = 格式要求整数时将会话量取整，余数计入下一时段
    .json = 以 JSON 输出摘要

tidegate-workbook = 创建或转换 Excel 规划工作簿
tidegate-workbook-new = 创建含可运行示例的工作簿；`simulate` 和 `plan` 可将其用作场景
    .file = 要创建的工作簿（.xlsx），不能已存在
tidegate-workbook-scenario = 将工作簿输出为 TOML 场景
    .file = 工作簿

tidegate-merge = 合并 `simulate --shard` 各分片的结果
    .results = `simulate --shard I/N` 通过 --json 或 --report 写出的结果
    .report = 为合并后的结果生成 HTML 报告；需同时指定 --scenario
    .scenario = 产生这些结果的场景，用于生成报告

## `tidegate example list`

examples =
    .steady = 单个技能组、12 名坐席、到达率恒定；最简单的入门示例
    .two-desks = 销售与服务两个技能组，部分坐席为多技能；可用于 `plan`
    .shifts = 两个技能组、三种班次，含休息安排；可用于 `plan`
    .double-11 = 双 11 零点高峰：8 倍流量、AI 优先接待、重复来访、AI 故障
    .night = 夜班及其两次交接班
    .overseas = 三种语言的在线客服，目标为 8 秒内响应
    .elders = 老年客户直接转人工，其他客户先由 AI 接待
    .three-tiers = 银行三级服务：纯 AI、AI 加人工、纯人工
    .finance-software = 财务软件的三级技术支持
    .hotline = 政务热线：来电生成有时限的工单
    .postal = 邮政客服：AI 优先，其余转本地网点并可溢出
    .reminders = 预测式外呼任务与呼入技能组共用坐席
    .bank-week = 某银行呼叫中心的一周，按其 1999 年的记录拟合
    .bank-year = 同一银行的典型一周，按全年记录拟合
    .mmc = 参考模型：单队列，无放弃（Erlang C）
    .mmcab = 参考模型：单队列，有放弃（Erlang A）
    .blend = 参考模型：呼入与外呼混合
    .n-model = 参考模型：两类会话，共用一个坐席组（N 型）
    .w-model = 参考模型：三类会话、两个坐席组（W 型）
    .simple-msk = 参考模型：多技能路由，到达率随时间变化
