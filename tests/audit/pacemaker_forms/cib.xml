<cib validate-with="pacemaker-3.7" crm_feature_set="3.16.2" epoch="1" num_updates="0" admin_epoch="0">
<configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options">
  <nvpair id="o1" name="no-quorum-policy" value="freeze"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="far" uname="far" type="remote"/></nodes>
<resources>
  <primitive id="pdu" class="stonith" type="fence_apc">
    <instance_attributes id="p"><nvpair id="p1" name="pcmk_host_list" value="n1 n2"/></instance_attributes>
    <operations><op id="pm" name="monitor" interval="60s"/></operations></primitive>
  <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2" description="the address">
    <instance_attributes id="v"><nvpair id="v1" name="ip" value="10.0.0.9"/></instance_attributes></primitive>
  <group id="g">
    <primitive id="fs" class="ocf" provider="heartbeat" type="Filesystem">
      <instance_attributes id="f"><nvpair id="f1" name="directory" value="/srv"/></instance_attributes>
      <operations><op id="fm" name="monitor" interval="20s" timeout="40s"><instance_attributes id="fi">
        <nvpair id="fi1" name="OCF_CHECK_LEVEL" value="20"/></instance_attributes></op></operations></primitive>
    <primitive id="web" class="systemd" type="nginx">
      <meta_attributes id="w"><nvpair id="w1" name="target-role" value="Stopped"/></meta_attributes></primitive>
  </group>
  <clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
    <primitive id="data" class="ocf" provider="linbit" type="drbd"><operations>
      <op id="d1" name="monitor" interval="29s" role="Promoted"/>
      <op id="d2" name="monitor" interval="31s" role="Unpromoted"/></operations></primitive></clone>
  <bundle id="b"><docker image="mq:1" replicas="2"/><network control-port="3122"/>
    <primitive id="mq" class="ocf" provider="heartbeat" type="rabbitmq-cluster"/></bundle>
</resources>
<constraints>
  <rsc_location id="ban" rsc="vip" node="n2" score="-INFINITY"/>
  <rsc_location id="ruled" rsc="g"><rule id="r" score="-INFINITY">
    <expression id="e" attribute="#uname" operation="eq" value="n2"/></rule></rsc_location>
  <rsc_colocation id="with" rsc="g" with-rsc="c" with-rsc-role="Promoted" score="INFINITY"/>
  <rsc_order id="after" first="c" first-action="promote" then="g" then-action="start" kind="Mandatory"/>
  <rsc_order id="sets" kind="Optional"><resource_set id="s1" sequential="false">
    <resource_ref id="g"/><resource_ref id="b"/></resource_set>
    <resource_set id="s2"><resource_ref id="vip"/></resource_set></rsc_order>
</constraints>
<fencing-topology><fencing-level id="l1" target="n1" index="1" devices="pdu"/></fencing-topology>
<rsc_defaults><meta_attributes id="rd">
  <nvpair id="rd1" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>
</configuration><status/></cib>
